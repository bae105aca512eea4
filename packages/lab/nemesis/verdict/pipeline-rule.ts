/** Judges requests that a ZooKeeper session sent without waiting: writes of a watched znode, a multi that fails, and a read. */
import type { Findings } from './findings.ts';

/** What the failing multi writes. */
export const ROLLED_BACK = 'rolled back';

export interface Pipeline {
  /** The version after each write, in the order sent. Undefined if the write was refused. */
  readonly versions: readonly (number | undefined)[];
  readonly read: { readonly value: string; readonly version: number } | undefined;
  /** A write was answered before the znode's watch fired. */
  readonly isWatchLate: boolean;
}

export function judgePipeline(
  findings: Findings,
  client: string,
  { versions, read, isWatchLate }: Pipeline,
): void {
  // Writes of an earlier pipeline that timed out may come in between.
  const isInOrder = versions.every((version = 0, i) => version > (versions[i - 1] ?? 0));
  if (read?.value === ROLLED_BACK)
    findings.violate('atomic', `${client} read the write of a multi that failed`);
  else if (!isInOrder || (read?.version ?? 0) < versions.at(-1)!)
    findings.violate(
      'session-order',
      `${client} wrote the versions ${versions.join(', ')} and then read ${read?.version}`,
    );
  if (isWatchLate) findings.violate('watch', `${client} saw a change of a znode before its watch told it`);
}
