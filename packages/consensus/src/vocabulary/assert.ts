/** Assertions. A failed assertion is a bug: it stops the member, or the group in which it fails. */

/** They hear of every failure, whoever catches it. */
export const ASSERTION_WATCHERS = new Set<(failure: AssertionFailure) => void>();

export class AssertionFailure extends Error {
  override readonly name = 'AssertionFailure';

  constructor(message: string) {
    super(message);
    for (const watch of ASSERTION_WATCHERS) watch(this);
  }
}

/** Asserts one fact. `fact` completes the sentence "it must hold that …". */
export function assert(condition: boolean, fact: string): asserts condition {
  if (!condition) throw new AssertionFailure(`it must hold that ${fact}`);
}

/** Ends a switch over a union. It compiles only if every case is handled. */
export function unreachable(value: never): never {
  throw new AssertionFailure(`no case for ${JSON.stringify(value)}`);
}
