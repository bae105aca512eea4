/** What a caller gets of a result. A first result, a repeated one and the one in the feed all go through the encoding. */
import type { ClassTable } from './classes.ts';
import { decodeValue, encodeValue } from './encoding.ts';
import type { ValueRules } from './shapes.ts';

export function resultRules(classes: ClassTable): ValueRules {
  return { classes, onLoss: () => undefined, isResult: true };
}

/**
 * A result may be a part of the state. The next command must not change what the caller got, nor the caller the state.
 * @throws what a getter or a class of the application throws
 */
export function copyResult(value: unknown, rules: ValueRules): unknown {
  const isPrimitive = value === null || !['object', 'function', 'symbol'].includes(typeof value);
  return isPrimitive ? value : decodeValue(encodeValue(value, rules), rules.classes);
}
