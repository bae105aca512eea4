/** Reads with `?index=N`, as promises. `BlockingRead` in the recipes of `coordination` decides when to answer. */
import {
  BlockingRead,
  type IndexedReading,
  type WaitingReader,
} from '@synod/coordination/recipes/blocking-read.ts';
import type { ConsulAnswer, IndexedAnswer } from './answer.ts';
import { WAIT_JITTER_SHARE } from './limits.ts';
import type { QueryOptions } from './query-options.ts';

export interface BlockingSource {
  /**
   * Reads once. If there is a reader and the index is not above the one that it knows, `wake` must be called after the next change that
   * may raise the index, beginning with changes during the read. `stop` ends that.
   */
  read(
    linearizable: boolean,
    reader: WaitingReader | undefined,
  ): Promise<{ readonly answer: IndexedAnswer; readonly stop?: (() => void) | undefined }>;
}

export interface BlockingRequest {
  readonly options: QueryOptions;
  /** Aborted when nobody waits for the answer any more. */
  readonly ended: Pick<AbortController, 'signal'>;
}

export async function readWhenAbove(
  source: BlockingSource,
  { options, ended }: BlockingRequest,
): Promise<ConsulAnswer> {
  const { index: above, waitMs, mode } = options;
  const linearizable = mode !== 'stale';
  if (above === 0) return (await source.read(linearizable, undefined)).answer;
  const { promise, resolve, reject } = Promise.withResolvers<IndexedReading<IndexedAnswer>>();
  const read = new BlockingRead<IndexedAnswer>({
    above,
    linearizable,
    read: (first, reader, done) => {
      source
        .read(first, reader)
        .then(({ answer, stop }) => done({ index: answer.index, answer, stop }))
        .catch(reject);
    },
    // `source.read` waits for its turn.
    defer: queueMicrotask,
    answer: resolve,
  });
  const end = (): void => read.end();
  const timer = setTimeout(end, waitMs * (1 + Math.random() * WAIT_JITTER_SHARE));
  ended.signal.addEventListener('abort', end, { once: true });
  try {
    read.begin();
    if (ended.signal.aborted) end();
    return (await promise).answer;
  } finally {
    clearTimeout(timer);
    ended.signal.removeEventListener('abort', end);
  }
}
