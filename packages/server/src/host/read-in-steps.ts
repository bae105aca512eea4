/** Long reads of a module's state, which take turns with all other work of the member. */
import type { Key, KeySpan } from '@synod/coordination';
import type { Keyspace } from '@synod/coordination/keyspace/keyspace.ts';
import type { Work } from '../base/admission/work.ts';

/** A read lets other work run after this time, plus one step. */
const SLICE_MS = 1;
const KEYS_A_PIECE = 200;

/** Yields often, for instance after each item. The state may change at each yield. */
export type ReadSteps<Result> = Generator<unknown, Result, void>;

/**
 * If the read is dropped, the `finally` blocks of the steps run. Rejects with a WorkRefusal, or as `read` does.
 * @param read calls its argument with the state, between two entries
 */
export async function readInSteps<State, Result>(
  work: Work,
  read: (look: (state: State) => IteratorResult<unknown, Result>) => Promise<IteratorResult<unknown, Result>>,
  begin: (state: State) => ReadSteps<Result>,
): Promise<Result> {
  let steps: ReadSteps<Result> | undefined;
  const slice = (state: State): IteratorResult<unknown, Result> => {
    const endMs = performance.now() + SLICE_MS;
    steps ??= begin(state);
    let step = steps.next();
    while (step.done !== true && performance.now() < endMs) step = steps.next();
    return step;
  };
  try {
    for (;;) {
      await work.turn();
      const step = await read(slice);
      if (step.done === true) return step.value;
    }
  } finally {
    steps?.return(undefined as never);
  }
}

/** The keys of a span. Unlike `keysOf`, it allows changes between two pieces. */
export function* keysInPieces(keyspace: Keyspace, span: KeySpan): Generator<Key[], void, void> {
  for (let from: Key | undefined = span.from; from !== undefined; ) {
    const piece: Key[] = [];
    for (const name of keyspace.keysOf({ from, to: span.to })) if (piece.push(name) > KEYS_A_PIECE) break;
    from = piece.length > KEYS_A_PIECE ? piece.pop() : undefined;
    yield piece;
  }
}
