/** How the writer of a backup gets the data from a member. */
import type { PartHead } from '../../../host/contract/backup.ts';
import type { KeptFree } from '../targets/backup-target.ts';
import type { BackupSummary } from './manifest.ts';

/** The member ends a session that it has not heard of for this long. */
export const SESSION_LEASE_MS = 30_000;

/** The actions of the own calls `backup`. */
export interface BackupActions {
  /**
   * Starts the capabilities' work before a backup, unless `isAgain`, and waits a while for its end.
   * `formerKeyNames` are of the lines of `cluster.key` that a rotation has replaced.
   */
  prepare(input: {
    readonly isAgain: boolean;
  }): Promise<{ readonly isReady: boolean; readonly formerKeyNames?: readonly string[] }>;
  /** Captures the cluster, at this member or at one that has all groups. */
  begin(input: { readonly allowsGaps: boolean }): Promise<BegunBackup>;
  /** `skips`: the writer has the run that the last step announced. `takesBinary`: the writer knows that kind of step. */
  next(input: {
    readonly session: string;
    readonly skips: boolean;
    readonly takesBinary?: boolean;
  }): Promise<FeedStep>;
  renew(input: { readonly session: string }): Promise<object>;
  end(input: { readonly session: string }): Promise<object>;
  /** Tells the cluster of a backup that is in its target. */
  record(input: { readonly summary: BackupSummary; readonly target: string }): Promise<object>;
}

export interface BegunBackup
  extends Pick<
    BackupSummary,
    | 'takenAtMs'
    | 'clusterId'
    | 'consensus'
    | 'release'
    | 'clusterVersion'
    | 'member'
    | 'revision'
    | 'withoutQuorum'
  > {
  readonly session: string;
  readonly parts: readonly (PartHead & { readonly capability: string })[];
  readonly keptFree: KeptFree;
}

/** For each part its runs, each with its bytes, and then `partEnd`. */
export type FeedStep =
  | { readonly kind: 'run'; readonly stamp?: string | undefined }
  | { readonly kind: 'binary'; readonly bytes: Uint8Array }
  /** The same for an earlier release, and through another member. */
  | { readonly kind: 'bytes'; readonly base64: string }
  /** With all gaps so far. */
  | { readonly kind: 'partEnd'; readonly gaps: readonly string[] };

export function actionsOver(
  call: (action: keyof BackupActions, input: object) => Promise<unknown>,
): BackupActions {
  const names = ['prepare', 'begin', 'next', 'renew', 'end', 'record'] satisfies (keyof BackupActions)[];
  return Object.fromEntries(names.map((name) => [name, (input: object) => call(name, input)])) as never;
}
