/** The import of etcd's keys. Keys with a lease are left out: their owners create them again. */

import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { EVENT_DELETE, type KeyValue, type RangeResponse } from '@synod/client/etcd-messages.ts';
import { MIRROR_PAGE_RECORDS } from '@synod/client/limits.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import { ResumingWatcher } from '@synod/client/watcher.ts';
import { NO_LEASE } from '@synod/coordination/state/values.ts';
import type { Finding, Findings } from '../../services/imports/copying/findings.ts';
import type { ImportOptions } from '../../services/imports/copying/import-options.ts';
import {
  changesTo,
  type KeyChanges,
  type KeyPrints,
  type KeyTarget,
  printOf,
  sendChanges,
} from '../../services/imports/copying/key-copy.ts';
import type { Copy } from '../../services/imports/copying/run-import.ts';
import { IMPORT_CALLS } from '../../services/imports/serve-imports.ts';
import type { CopiedKey } from '../../services/imports/take-keys.ts';

export interface EtcdCopyParts {
  readonly source: EtcdClient;
  readonly target: EtcdClient;
  readonly sourceNumber: number;
  readonly range: { readonly key: string; readonly range_end: string };
  /** Whether the range is the whole keyspace. */
  readonly isWhole: boolean;
  readonly options: ImportOptions;
}

const LEASED: Finding = { text: 'that belong to leases of the source, and were left out', isHarmless: true };

export class EtcdCopy implements Copy {
  private readonly parts: EtcdCopyParts;
  private readonly target: KeyTarget;
  private watcher: ResumingWatcher | undefined;
  private watchFailure: unknown;
  /** By name: the last change that the watch has brought, and that is not sent yet. */
  private readonly heard = new Map<string, KeyChanges[number]>();
  /** Of the source, at the last comparison. */
  private revision = 0;

  constructor(parts: EtcdCopyParts) {
    this.parts = parts;
    this.target = {
      source: parts.sourceNumber,
      rules: parts.options,
      send: (request) => callOwn(parts.target, IMPORT_CALLS, 'keys', request),
    };
  }

  async compare(findings: Findings, onProgress: (text: () => string) => void): Promise<void> {
    const { source, target, options } = this.parts;
    const known: KeyPrints = new Map();
    for await (const record of this.recordsOf(target, await this.revisionOf(target)))
      known.set(record.key, printOf(copiedKey(record)));
    const revision = await this.revisionOf(source);
    this.revision = revision;
    // Before the copy, which may take longer than the source keeps its history.
    if (options.follow === true) this.watchFrom(revision + 1);
    const keys = withoutLeased(this.recordsOf(source, revision), findings);
    const changes = await changesTo(known, { keys, revision }, findings);
    await sendChanges(this.target, { changes, revision }, findings, onProgress);
  }

  async catchUp(findings: Findings): Promise<void> {
    if (this.watchFailure !== undefined) throw this.watchFailure;
    const changes = [...this.heard.values()];
    this.heard.clear();
    if (changes.length > 0) await sendChanges(this.target, { changes, revision: 0 }, findings);
  }

  /** The target lacks the source's history. After a compaction, a watch from there fails instead of missing changes. */
  async finish(isEqual: boolean): Promise<void> {
    const { target, isWhole, options } = this.parts;
    const { revision } = this;
    this.watcher?.close();
    if (!isEqual || !isWhole || options.others === 'keep') return;
    await target.call(RPC.compact, { revision }).catch((error: Error) => {
      if (!error.message.includes('has been compacted')) throw error;
    });
  }

  private watchFrom(start_revision: number): void {
    const { source, range } = this.parts;
    this.watcher?.close();
    this.heard.clear();
    this.watchFailure = undefined;
    const watcher = new ResumingWatcher(source, { ...range, start_revision }, { isPatient: true });
    this.watcher = watcher;
    const listen = async (): Promise<void> => {
      for await (const { canceled, events } of watcher.answers()) {
        if (this.watcher !== watcher) return;
        if (canceled) throw new Error('the source has ended the watch');
        for (const { type, kv } of events) {
          const { key: name, mod_revision: modRevision } = kv!;
          this.heard.set(
            name,
            type === EVENT_DELETE || hasLease(kv!) ? { name, modRevision } : copiedKey(kv!),
          );
        }
      }
    };
    listen().catch((error: unknown) => {
      if (this.watcher === watcher) this.watchFailure = error;
    });
  }

  private async revisionOf(client: EtcdClient): Promise<number> {
    return (
      (await client.call(RPC.range, { key: this.parts.range.key, count_only: true })).header?.revision ?? 0
    );
  }

  private async *recordsOf(client: EtcdClient, revision: number): AsyncGenerator<KeyValue> {
    const { range } = this.parts;
    for (let key: string | undefined = range.key; key !== undefined; ) {
      const page: RangeResponse = await client.call(RPC.range, {
        ...range,
        key,
        revision,
        limit: MIRROR_PAGE_RECORDS,
      });
      yield* page.kvs;
      key = page.more ? `${page.kvs.at(-1)!.key}\0` : undefined;
    }
  }
}

async function* withoutLeased(
  records: AsyncIterable<KeyValue>,
  findings: Findings,
): AsyncGenerator<CopiedKey> {
  for await (const record of records)
    if (hasLease(record)) findings.add(LEASED, record.key);
    else yield copiedKey(record);
}

function hasLease({ lease }: KeyValue): boolean {
  return lease !== NO_LEASE;
}

function copiedKey({ key, value, version, create_revision, mod_revision }: KeyValue): CopiedKey {
  const base64 = Buffer.from(value, 'latin1').toString('base64');
  return { name: key, value: base64, version, createRevision: create_revision, modRevision: mod_revision };
}
