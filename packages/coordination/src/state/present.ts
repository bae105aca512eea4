/** Asserts that a look-up found something. */
import { assert } from '@synod/consensus';

/** `fact` completes the sentence "it must hold that …". Only for what the state guarantees, never for a client's input. */
export function present<Value>(value: Value | undefined, fact: string): Value {
  assert(value !== undefined, fact);
  return value;
}
