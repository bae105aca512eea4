/** What all requests about keys share: their spans, and what can be wrong with them. */
import { ALL_AFTER, type KeySpan, key } from '@synod/coordination';

/** What etcd refuses before a request reaches the state. */
export type KeyRequestError =
  | 'emptyKey'
  | 'emptyOperation'
  | 'valueProvided'
  | 'leaseProvided'
  | 'tooManyOperations'
  | 'duplicateKey'
  | 'invalidSortOption';

/** `range_end` is empty for one key, "\0" for all keys from `from` on, and otherwise the first key after the span. */
export function spanOf(from: string, rangeEnd: string): KeySpan {
  if (rangeEnd === '') return { from: key(from), to: undefined };
  if (rangeEnd === '\0') return { from: key(from), to: ALL_AFTER };
  return { from: key(from), to: key(rangeEnd) };
}
