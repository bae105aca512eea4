/** Keeps a client below one prefix: adds it to the keys of requests, and takes it from the keys of answers. */
import { prefixEnd, TO_THE_END } from './key-range.ts';

/** The fields of etcd's messages that lead to keys. */
const TO_KEYS = new Set([
  ...['compare', 'success', 'failure', 'create_request'],
  ...['request_range', 'request_put', 'request_delete_range', 'request_txn'],
  ...['responses', 'response_range', 'response_put', 'response_delete_range', 'response_txn'],
  ...['kvs', 'prev_kvs', 'prev_kv', 'events', 'kv'],
]);
/** Deleting such a key in a transaction deletes a queue's message. It is not stored, so it has no prefix. */
const RECEIPTS = '/synod.queues/';

interface Keyed {
  key: string;
  range_end?: string;
}

/** Returns a copy. */
export function withKeyPrefix<Request>(prefix: string, request: Request): Request {
  return mapKeys(request, '', (part, field) => {
    const { key, range_end } = part;
    if (field === 'request_delete_range' && !range_end && key.startsWith(RECEIPTS)) return;
    part.key = prefix + key;
    if (range_end) part.range_end = range_end === TO_THE_END ? prefixEnd(prefix) : prefix + range_end;
  });
}

/** Returns a copy. */
export function withoutKeyPrefix<Answer>(prefix: string, answer: Answer): Answer {
  return mapKeys(answer, '', (part) => {
    if (part.key.startsWith(prefix)) part.key = part.key.slice(prefix.length);
  });
}

function mapKeys<Part>(part: Part, field: string, change: (copy: Keyed, field: string) => void): Part {
  // In a request, `prev_kv` is a flag.
  if (typeof part !== 'object') return part;
  if (Array.isArray(part)) return part.map((element) => mapKeys(element, field, change)) as Part;
  const copy: Record<string, unknown> & Partial<Keyed> = { ...(part as object) };
  for (const name in copy) if (TO_KEYS.has(name)) copy[name] = mapKeys(copy[name], name, change);
  if (copy.key !== undefined) change(copy as Keyed, field);
  return copy as Part;
}
