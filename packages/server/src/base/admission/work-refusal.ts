/** Why a member does not go on with a request. Each protocol has a status of its own for each kind. */

/**
 * - `busy`: the request had no effect, and may succeed later. Use a status that the protocol's clients retry.
 * - `tooLarge`: it will never succeed.
 * - `gone`: the client has left, so the answer does not matter.
 */
export type RefusalKind = 'busy' | 'tooLarge' | 'gone';

export class WorkRefusal extends Error {
  readonly kind: RefusalKind;

  constructor(kind: RefusalKind, message: string) {
    super(message);
    this.kind = kind;
  }
}

export const CLIENT_GONE = new WorkRefusal('gone', 'the client has left');

export const BUSY = new WorkRefusal(
  'busy',
  'this client has too many requests under way at this member: try again later. `synod top` shows the load',
);

export function answerTooLarge(bytesMax: number): WorkRefusal {
  return new WorkRefusal(
    'tooLarge',
    `the answer has more than ${Math.floor(bytesMax / 2 ** 20)} MiB: ask for less at a time, or raise --memory-limit`,
  );
}
