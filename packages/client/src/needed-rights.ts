/** Says which rights a request needs. etcd's API refuses with `permission denied`, and names neither key nor right. */
import type { Message, RequestOperation } from './etcd-messages.ts';
import { prefixEnd, TO_THE_END } from './key-range.ts';
import type { PartialMessage } from './protobuf/message-type.ts';
import { RPC, type Rpc } from './rpc.ts';

interface Keys {
  readonly key?: string | undefined;
  readonly range_end?: string | undefined;
  readonly prev_kv?: boolean | undefined;
}

const NAMED_MAX = 8;

/** As in `write the key "a"`. Undefined if the call names no keys. */
export function neededRights(rpc: Pick<Rpc, 'path'>, request: object): string | undefined {
  const all = [...new Set(rightsOf(rpc, request))];
  if (all.length === 0) return undefined;
  return [...all.slice(0, NAMED_MAX), ...(all.length > NAMED_MAX ? ['more'] : [])].join(', and ');
}

function rightsOf({ path }: Pick<Rpc, 'path'>, request: object): readonly string[] {
  if (path === RPC.range.path || path === RPC.watch.path) return [`read ${keysText(request)}`];
  if (path === RPC.put.path || path === RPC.deleteRange.path)
    return [`${(request as Keys).prev_kv ? 'read and write' : 'write'} ${keysText(request)}`];
  if (path !== RPC.transaction.path) return [];
  const { compare = [], success = [], failure = [] } = request as Message<'etcdserverpb.TxnRequest'>;
  return [
    ...[...success, ...failure].flatMap(ofOperation),
    ...compare.flatMap((one) => rightsOf(RPC.range, one)),
  ];
}

function ofOperation(operation: PartialMessage<RequestOperation>): readonly string[] {
  const { request_range, request_put, request_delete_range, request_txn = {} } = operation;
  const write = request_put ?? request_delete_range;
  if (write !== undefined) return rightsOf(RPC.put, write);
  return request_range === undefined
    ? rightsOf(RPC.transaction, request_txn)
    : rightsOf(RPC.range, request_range);
}

function keysText({ key = '', range_end = '' }: Keys): string {
  if (range_end === '') return `the key ${quoted(key)}`;
  // A client with a key prefix asks for all of its keys from the prefix and a zero byte.
  const prefix = [key, key.replace(/\0$/, '')].find((one) => prefixEnd(one) === range_end);
  if (prefix !== undefined) return prefix === '' ? 'all keys' : `the keys with the prefix ${quoted(prefix)}`;
  return `the keys from ${quoted(key)} ${range_end === TO_THE_END ? 'on' : `to ${quoted(range_end)}`}`;
}

function quoted(key: string): string {
  return JSON.stringify(Buffer.from(key, 'latin1').toString());
}
