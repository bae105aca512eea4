/** The changes of some keys from the last compaction to now. */
import { RPC } from '@synod/client/rpc.ts';
import type { Cancellable } from './cancellation.ts';
import { CompactedError } from './errors.ts';
import { type Keys, selectionOf } from './key-selection.ts';
import type { Requests } from './requests.ts';
import type { Data } from './text.ts';
import { type Change, Watch } from './watch.ts';

/** What `synod.history()` shows. */
export interface HistoryOptions extends Cancellable {
  /** Omits changes before this revision. */
  readonly from?: number;
}

/**
 * etcd before 3.4.25 and 3.5.8 answers a progress request at once, even if it has not sent all changes yet. It sends them at least
 * every 100 ms. So if it answers this many requests, 100 ms apart, with no changes in between, there are none left.
 */
const PROGRESS_TOO_EARLY = /^3\.(4\.(1?\d|2[0-4])|5\.[0-7])(?!\d)/;
const ANSWERS_OF_OLD_SERVERS = 10;

/** Changes, oldest first, each with the key's previous entry. */
export async function* history(
  requests: Requests,
  keys: Data | Keys,
  { from = 1, signal }: HistoryOptions,
): AsyncGenerator<Change> {
  const { header } = await requests.call(RPC.range, { ...selectionOf(keys), count_only: true }, { signal });
  const present = header?.revision ?? 0;
  const { version } = await requests.call(RPC.status, {}, { signal });
  const answers = PROGRESS_TOO_EARLY.test(version) ? ANSWERS_OF_OLD_SERVERS : 1;
  // Do not watch from a future revision: the server would send nothing, not even its progress.
  for (let first = from; first <= present; ) {
    const watch = new Watch(requests, keys, { from: first, previous: true, signal });
    try {
      for await (const changes of watch.untilNow(answers)) yield* changes;
      return;
    } catch (error) {
      const compacted = error instanceof CompactedError ? error.compactedRevision : undefined;
      if (compacted === undefined || compacted < first) throw error;
      first = compacted + 1;
    }
  }
}
