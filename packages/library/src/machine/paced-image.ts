/** A machine's image as the replica reads it for a snapshot. */
import { AssertionFailure, assert, type LogIndex, type StateImage } from '@synod/consensus';
import type { Pieces } from './images.ts';
import { PIECE_BYTES } from './limits.ts';

/** The state at one index. Its reader calls `end`, also after a failure. */
export interface MachineImage {
  readonly index: LogIndex;
  readonly pieces: Pieces;
  readonly isJson: boolean;
  end(): Promise<void>;
}

/** Gives the replica one piece at a time, as it asks for them. If the image fails, `next` throws. Only a bug fails the owner. */
export function paced(
  index: LogIndex,
  opening: Promise<MachineImage>,
  owner: { isOver(): boolean; failed(error: Error): void },
): StateImage {
  async function* pieces(): AsyncGenerator<Uint8Array, undefined> {
    const image = await opening;
    assert(image.index === index, 'no batch comes between the request for an image and the image');
    for await (const piece of image.pieces)
      for (let at = 0; at < piece.length; at += 2 * PIECE_BYTES)
        yield piece.subarray(at, at + 2 * PIECE_BYTES);
  }
  const source = pieces();
  let ready: IteratorResult<Uint8Array, undefined> | undefined;
  let failure: { readonly error: unknown } | undefined;
  let resume = (): void => undefined;
  let isClosed = false;
  const fetch = async (): Promise<void> => {
    ready = undefined;
    try {
      ready = await source.next();
    } catch (error) {
      if (error instanceof AssertionFailure) return owner.failed(error);
      failure = { error };
    }
    if (!isClosed && !owner.isOver()) resume();
  };
  void fetch();
  return {
    index,
    waits(then) {
      resume = then;
      return (ready === undefined && failure === undefined) || owner.isOver();
    },
    next() {
      if (failure !== undefined) throw failure.error;
      const piece = ready!.value;
      if (piece !== undefined) void fetch();
      return piece;
    },
    close() {
      isClosed = true;
      // An image that did not open has nothing to end.
      opening.then(
        ({ end }) => end(),
        () => undefined,
      );
    },
  };
}
