/** Shared by the measurements of stores: the format of a revision's row key, and formatting of durations. */

/** Eight bytes for the revision and four for the sub-revision, as in the keyspace. */
export function revisionRowKey(revision: number): Uint8Array {
  const key = new Uint8Array(12);
  new DataView(key.buffer).setBigUint64(0, BigInt(revision));
  return key;
}

export function seconds(sinceMs: number): string {
  return ((performance.now() - sinceMs) / 1000).toFixed(2);
}
