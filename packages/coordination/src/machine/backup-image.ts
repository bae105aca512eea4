/**
 * Reads the image in a backup, to describe it or to start a new cluster from it. The new cluster gets keys, leases,
 * users and roles, but nothing about the old cluster's members.
 */

import { type BackendReplacement, TABLE, type Table } from '../backend/backend.ts';
import { LaterRelease } from '../state/later-release.ts';
import { decodeMeta, encodeMeta } from '../state/meta-row.ts';
import { ImageReader } from './image.ts';
import { SHIPPED_MODULES, type StateModules } from './registry.ts';

export interface BackupFacts {
  /** The log index of the last applied entry. */
  readonly appliedIndex: number;
  readonly revision: number;
  /** Rows of all tables. */
  readonly rows: number;
}

export interface RevisionChange {
  /** Added to the revision, so that it does not fall for clients that have seen later revisions than the backup has. */
  readonly bump: number;
  /** Marks everything up to the new revision as compacted, so that watchers learn that they missed changes. */
  readonly marksCompacted: boolean;
}

/** An image that is restored together with those of all other groups. */
export interface WholeClusterImage {
  readonly modules: StateModules;
}

export const UNCHANGED_REVISION: RevisionChange = { bump: 0, marksCompacted: false };

/** Reads an image in pieces of any size. If there is a target, it gets the rows for a new cluster. */
export class BackupImage {
  private readonly reader: ImageReader;
  private readonly target: Pick<BackendReplacement, 'put'> | undefined;
  private readonly change: RevisionChange;
  private readonly modules: StateModules;
  private readonly isWithGroups: boolean;
  private rows = 0;
  private appliedIndex = 0;
  private revision = 0;

  constructor(
    target?: Pick<BackendReplacement, 'put'>,
    change = UNCHANGED_REVISION,
    whole?: WholeClusterImage,
  ) {
    this.target = target;
    this.change = change;
    this.modules = whole?.modules ?? SHIPPED_MODULES;
    this.isWithGroups = whole !== undefined;
    this.reader = new ImageReader({ put: (table, key, value) => this.take(table, key, value) }, this.modules);
  }

  /** @throws MalformedBytes */
  write(piece: Uint8Array): void {
    this.reader.write(piece);
  }

  /** @throws MalformedBytes if the image is incomplete */
  end(): BackupFacts {
    this.reader.end();
    const { appliedIndex, revision, rows } = this;
    return { appliedIndex, revision, rows };
  }

  private take(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.rows++;
    if (table === TABLE.meta) {
      // Also needed without a target, because the returned facts come from this row.
      const meta = this.changedMeta(value);
      this.target?.put(table, key, meta);
      return;
    }
    const inNewCluster = this.modules.tables.get(table)!.inNewCluster;
    if (inNewCluster === 'dropped' || (inNewCluster === 'keptWithGroups' && !this.isWithGroups)) return;
    this.target?.put(table, key, typeof inNewCluster === 'string' ? value : inNewCluster(key, value));
  }

  private changedMeta(value: Uint8Array): Uint8Array {
    const meta = decodeMeta(value);
    if (meta.clusterVersion > Math.max(this.modules.version, SHIPPED_MODULES.version))
      throw new LaterRelease(meta);
    this.appliedIndex = meta.appliedIndex;
    this.revision = meta.revision + this.change.bump;
    const compactedTo = this.change.marksCompacted ? this.revision : meta.compactedTo;
    return encodeMeta({ ...meta, revision: this.revision, compactedTo });
  }
}
