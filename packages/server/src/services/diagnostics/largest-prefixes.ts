/** The prefixes with the most keys. The search follows only large branches and counts them in the index, so it skips most keys. */
import { key } from '@synod/coordination';
import type { Keyspace } from '@synod/coordination/keyspace/keyspace.ts';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import type { Heaviest } from '@synod/dashboard/glance/heaviest.ts';
import { escaped } from '@synod/dashboard/text/byte-text.ts';
import { REPORT_ROWS } from '../../base/admission/limits.ts';
import type { Host } from '../../host/host.ts';
import { answered, OwnCallError } from '../../host/own-calls.ts';
import { spanOfPrefix } from '../../host/page-calls/shown-values.ts';
import { type ReadSteps, readInSteps } from '../../host/read-in-steps.ts';
import { read } from '../../host/service-calls.ts';

/** A prefix with a smaller share of all keys is neither shown nor searched. */
const SHARE_MIN = 0.01;
/** The search ends at this depth, or after so many counts. It has then found the shorter prefixes. */
const PREFIX_BYTES_MAX = 128;
const COUNTS_MAX = 20_000;
/** A result is used again for this long. */
const KEPT_MS = 30_000;
const SEARCH = { name: 'synod prefixes' };

type Prefixes = Heaviest['prefixes'];

export class LargestPrefixes {
  private readonly host: Host;
  private found: Promise<Prefixes> = Promise.resolve([]);
  private keptUntilMs = 0;

  constructor(host: Host) {
    this.host = host;
  }

  /** Empty while the state cannot be read. */
  recent(): Promise<Prefixes> {
    if (performance.now() >= this.keptUntilMs) this.found = this.search();
    return this.found;
  }

  private async search(): Promise<Prefixes> {
    const { admission, service } = this.host;
    const work = admission.begin(SEARCH, undefined);
    this.keptUntilMs = Number.POSITIVE_INFINITY;
    try {
      return await readInSteps<Keyspace, Prefixes>(
        work,
        async (look) => answered(await read(service, keyspaceModule, false, look)),
        largestPrefixes,
      );
    } catch (error) {
      if (!(error instanceof OwnCallError)) throw error;
      return [];
    } finally {
      work.end();
      this.keptUntilMs = performance.now() + KEPT_MS;
    }
  }
}

/** Those that end with a slash or a colon. A prefix gives way to a longer one that has all its keys. */
export function* largestPrefixes(keyspace: Pick<Keyspace, 'keysOf' | 'countOf'>): ReadSteps<Prefixes> {
  const large = [{ prefix: '', keys: keyspace.countOf(spanOfPrefix('')), above: '' }];
  const keysMin = Math.max(2, SHARE_MIN * large[0]!.keys);
  const folders = new Map<string, number>();
  let countsLeft = COUNTS_MAX;
  // The list grows while it is read, so the shorter prefixes come first.
  for (const { prefix, above } of large) {
    const { to } = spanOfPrefix(prefix);
    let from = key(`${prefix}\0`);
    while (prefix.length < PREFIX_BYTES_MAX && countsLeft-- > 0) {
      const [first] = keyspace.keysOf({ from, to });
      if (first === undefined) break;
      const branch = first.slice(0, prefix.length + 1);
      const span = spanOfPrefix(branch);
      const keys = keyspace.countOf(span);
      if (keys >= keysMin) {
        const isFolder = branch.endsWith('/') || branch.endsWith(':');
        large.push({ prefix: branch, keys, above: isFolder ? branch : above });
        if (isFolder && keys >= (folders.get(above) ?? 0)) folders.delete(above);
        if (isFolder) folders.set(branch, keys);
      }
      yield;
      if (span.to === to) break;
      from = span.to!;
    }
  }
  return [...folders]
    .sort(([, a], [, b]) => b - a)
    .slice(0, REPORT_ROWS)
    .map(([prefix, keys]) => ({ prefix: escaped(prefix), keys }));
}
