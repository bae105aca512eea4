/** `-w json`: one response per line, with etcdctl's field names and order, and without the fields that etcdctl leaves out. */
import { type HeaderOnly, MESSAGES } from '@synod/client/etcd-messages.ts';
import type { Field, MessageType } from '@synod/client/protobuf/message-type.ts';
import { RPC } from '@synod/client/rpc.ts';
import { hexId, utf8, type WholeWriter, type WriterOptions } from '../../../terminal/commands/results.ts';
import { decimalLease, goDuration } from './go-formats.ts';

const HEADER = MESSAGES.type('etcdserverpb.ResponseHeader');
const EVENT = MESSAGES.type('mvccpb.Event');
const headerOnly = (response: HeaderOnly): string => message(RPC.compact.response, response);

export const jsonWriter: WholeWriter = mapped({
  range: ({ response }) => message(RPC.range.response, response),
  put: (response) => message(RPC.put.response, response),
  deleteRange: (response) => message(RPC.deleteRange.response, response),
  transaction: ({ header, succeeded, responses }) => {
    const rest = responses.map(
      ({ response_range, response_put, response_delete_range }) =>
        `{"Response":{${join([
          response_range && named('range', message(RPC.range.response, response_range)),
          response_put && named('put', message(RPC.put.response, response_put)),
          response_delete_range &&
            named('delete_range', message(RPC.deleteRange.response, response_delete_range)),
        ])}}}`,
    );
    return `{${join([
      header && `"header":${message(HEADER, header)}`,
      succeeded && '"succeeded":true',
      rest.length > 0 && `"responses":[${rest.join(',')}]`,
    ])}}`;
  },
  watch: ({ header, events, compact_revision, canceled, created }) => {
    const list = events.length === 0 ? 'null' : `[${events.map((one) => message(EVENT, one)).join(',')}]`;
    return `{${join([
      `"Header":${header === undefined ? '{}' : message(HEADER, header)}`,
      `"Events":${list}`,
      `"CompactRevision":${compact_revision}`,
      `"Canceled":${canceled}`,
      `"Created":${created}`,
    ])}}`;
  },
  leaseGrant: ({ header, ID, TTL, error }) =>
    `{${join([inlineHeader({ header }), `"ID":${decimalLease(ID)}`, `"TTL":${TTL}`, `"Error":${string(error)}`])}}`,
  leaseRevoke: ({ response }) => headerOnly(response),
  leaseKeepAlive: ({ header, ID, TTL }) =>
    `{${join([inlineHeader({ header }), `"ID":${decimalLease(ID)}`, `"TTL":${TTL}`])}}`,
  leaseTimeToLive: ({ response: { header, ID, TTL, grantedTTL, keys } }) =>
    `{${join([
      inlineHeader({ header }),
      `"id":${decimalLease(ID)}`,
      `"ttl":${TTL}`,
      `"granted-ttl":${grantedTTL}`,
      `"keys":${keys.length === 0 ? 'null' : `[${keys.map((key) => base64(key)).join(',')}]`}`,
    ])}}`,
  leases: ({ header, leases }) =>
    `{${join([
      inlineHeader({ header }),
      `"leases":[${leases.map(({ ID }) => `{"id":${decimalLease(ID)}}`).join(',')}]`,
    ])}}`,
  memberList: (response, { isHex }) => message(RPC.memberList.response, response, isHex),
  memberAdd: ({ response }, { isHex }) => message(RPC.memberAdd.response, response, isHex),
  memberChange: ({ response }, { isHex }) => message(RPC.memberList.response, response, isHex),
  endpointHealth: (rows) =>
    `[${rows
      .map(
        ({ endpoint, tookMs, error }) =>
          `{${join([
            `"endpoint":${string(endpoint)}`,
            `"health":${error === ''}`,
            `"took":${string(goDuration(tookMs))}`,
            error !== '' && `"error":${string(error)}`,
          ])}}`,
      )
      .join(',')}]`,
  endpointStatus: (rows) =>
    `[${rows
      .map(
        ({ endpoint, response }) =>
          `{"Endpoint":${string(endpoint)},"Status":${message(RPC.status.response, response)}}`,
      )
      .join(',')}]`,
  endpointHash: (rows) =>
    `[${rows
      .map(
        ({ endpoint, response }) =>
          `{"Endpoint":${string(endpoint)},"HashKV":${message(RPC.hashRevision.response, response)}}`,
      )
      .join(',')}]`,
  alarm: (response) => message(RPC.alarm.response, response),
  downgrade: ({ response }) => message(RPC.downgrade.response, response),
  moveLeader: ({ response }) => headerOnly(response),
  snapshotStatus: ({ hash, revision, totalKey, totalSize, version }) =>
    JSON.stringify({ hash, revision, totalKey, totalSize, version }),
  authStatus: (response) => message(RPC.authStatus.response, response),
  roleGet: ({ response }) => message(RPC.roleGet.response, response),
  roleList: (response) => message(RPC.roleList.response, response),
  userGet: ({ response }) => message(RPC.userGet.response, response),
  userList: (response) => message(RPC.userList.response, response),
  done: ({ response }) => headerOnly(response),
});

/** Ends each response with a line feed and encodes it as UTF-8. */
function mapped(writer: WholeWriter): WholeWriter {
  const entries = Object.entries(writer) as [string, (result: never, options: WriterOptions) => string][];
  return Object.fromEntries(
    entries.map(([kind, write]) => [
      kind,
      (result: never, options: WriterOptions) => utf8(`${write(result, options)}\n`),
    ]),
  ) as unknown as WholeWriter;
}

function join(parts: readonly (string | false | undefined)[]): string {
  return parts.filter((part) => part).join(',');
}

/** The response to one operation, under the names of both etcdctl 3.5 and 3.4, for older scripts. */
function named(operation: 'range' | 'put' | 'delete_range', answer: string): string {
  const former = operation.replace(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase());
  return `"response_${operation}":${answer},"Response${former}":${answer}`;
}

/** Writes a message without fields at their default. `isHex`: write IDs as text that commands accept. */
function message<Message>(type: MessageType<Message>, given: Message, isHex = false): string {
  const values = given as Readonly<Record<string, unknown>>;
  const parts: string[] = [];
  for (const field of type.fields) {
    const value = values[field.name];
    if (field.repeated) {
      const list = value as readonly unknown[];
      if (list.length > 0)
        parts.push(`"${field.name}":[${list.map((one) => element(field, one, isHex)).join(',')}]`);
    } else if (!isDefault(value)) parts.push(`"${field.name}":${element(field, value, isHex)}`);
  }
  return `{${parts.join(',')}}`;
}

function isDefault(value: unknown): boolean {
  if (value === undefined || value === 0 || value === false || value === '') return true;
  return typeof value === 'string' && /^0{16}$/.test(value);
}

function element(field: Field, value: unknown, isHex: boolean): string {
  const { type } = field;
  switch (type.form) {
    case 'message':
      return message(type.of, value, isHex);
    case 'int64':
    case 'enum':
    case 'bool':
      return String(value);
    case 'id':
      return isHex ? `"${hexId(value as string)}"` : BigInt(`0x${value as string}`).toString();
    case 'leaseId':
      return decimalLease(value as string);
    case 'text':
      return string(value as string);
    case 'latin1':
      return base64(value as string);
    case 'bytes':
      return base64(Buffer.from(value as Uint8Array).toString('latin1'));
  }
}

function inlineHeader({ header }: HeaderOnly): string {
  return header === undefined ? '' : message(HEADER, header).slice(1, -1);
}

function base64(latin1: string): string {
  return `"${Buffer.from(latin1, 'latin1').toString('base64')}"`;
}

/** Escapes the same characters as Go, which makes the text safe inside HTML. */
function string(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
