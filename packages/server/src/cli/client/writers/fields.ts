/** `-w fields`: one line `"Name" : value` per field, including fields with default values. */
import {
  ALARM_NAMES,
  EVENT_DELETE,
  type HeaderOnly,
  type KeyValue,
  type Member,
  PERMISSION_NAMES,
} from '@synod/client/etcd-messages.ts';
import {
  hexId,
  NO_HEADER,
  type Results,
  utf8,
  type Writer,
  type WriterOptions,
} from '../../../terminal/commands/results.ts';
import { decimalLease, goDuration, goQuote, hexLease } from './go-formats.ts';

/** A blank line ends each block in lists of members, endpoints and alarms. */
export const fieldsWriter: Writer = mapped({
  range: ({ response }, ids) => range(response, ids),
  put: (response, ids) => put(response, ids),
  deleteRange,
  transaction: (response, ids) => [
    ...header(response, ids),
    `"Succeeded" : ${response.succeeded}`,
    ...response.responses.flatMap(({ response_range, response_put, response_delete_range }) => [
      ...(response_range === undefined ? [] : range(response_range, ids)),
      ...(response_put === undefined ? [] : put(response_put, ids)),
      ...(response_delete_range === undefined ? [] : deleteRange(response_delete_range, ids)),
    ]),
  ],
  watch: (response, ids) => [
    ...header(response, ids),
    ...response.events.flatMap(({ type, kv, prev_kv }) => [
      `"Type" : ${type === EVENT_DELETE ? 'DELETE' : 'PUT'}`,
      ...(prev_kv === undefined ? [] : record('Prev', prev_kv, ids)),
      ...(kv === undefined ? [] : record('', kv, ids)),
    ]),
  ],
  leaseGrant: (response, ids) => [
    ...header(response, ids),
    `"ID" : ${ids.lease(response.ID)}`,
    `"TTL" : ${response.TTL}`,
  ],
  snapshotStatus: ({ hash, revision, totalKey, totalSize, version }) => [
    `"Hash" : ${hash}`,
    `"Revision" : ${revision}`,
    `"Keys" : ${totalKey}`,
    `"Size" : ${totalSize}`,
    `"Version" : ${version}`,
  ],
  leaseRevoke: ({ response }, ids) => header(response, ids),
  leaseKeepAlive: (response, ids) => [
    ...header(response, ids),
    `"ID" : ${ids.lease(response.ID)}`,
    `"TTL" : ${response.TTL}`,
  ],
  leaseTimeToLive: ({ response }, ids) => [
    ...header(response, ids),
    `"ID" : ${ids.lease(response.ID)}`,
    `"TTL" : ${response.TTL}`,
    `"GrantedTTL" : ${response.grantedTTL}`,
    ...response.keys.map((key) => `"Key" : ${goQuote(key)}`),
  ],
  leases: (response, ids) => [
    ...header(response, ids),
    ...response.leases.map(({ ID }) => `"ID" : ${ids.lease(ID)}`),
  ],
  memberList: (response, ids) => [
    ...header(response, ids),
    ...response.members.flatMap((one) => [...member(one, ids), '']),
  ],
  memberAdd: ({ response, member: added }, ids) => [...header(response, ids), ...member(added, ids)],
  memberChange: ({ response }, ids) => header(response, ids),
  endpointHealth: (rows) =>
    rows.flatMap(({ endpoint, tookMs, error }) => [
      `"Endpoint" : ${quoted(endpoint)}`,
      `"Health" : ${error === ''}`,
      `"Took" : ${goDuration(tookMs)}`,
      `"Error" : ${error}`,
      '',
    ]),
  endpointStatus: (rows, ids) =>
    rows.flatMap(({ endpoint, response }) => [
      ...header(response, ids),
      `"Version" : ${quoted(response.version)}`,
      `"StorageVersion" : ${quoted(response.storageVersion)}`,
      `"DBSize" : ${response.dbSize}`,
      `"DBSizeInUse" : ${response.dbSizeInUse}`,
      `"DBSizeQuota" : ${response.dbSizeQuota}`,
      `"Leader" : ${ids.member(response.leader)}`,
      `"IsLearner" : ${response.isLearner}`,
      `"RaftIndex" : ${response.raftIndex}`,
      `"RaftAppliedIndex" : ${response.raftAppliedIndex}`,
      `"Errors" : [${response.errors.map(quoted).join(' ')}]`,
      `"Endpoint" : ${quoted(endpoint)}`,
      `"DowngradeTargetVersion" : ${quoted(response.downgradeInfo?.targetVersion ?? '')}`,
      `"DowngradeEnabled" : ${response.downgradeInfo?.enabled ?? false}`,
      '',
    ]),
  endpointHash: (rows, ids) =>
    rows.flatMap(({ endpoint, response }) => [
      ...header(response, ids),
      `"Endpoint" : ${quoted(endpoint)}`,
      `"Hash" : ${response.hash}`,
      `"HashRevision" : ${response.hash_revision}`,
      '',
    ]),
  alarm: (response, ids) => [
    ...header(response, ids),
    ...response.alarms.flatMap(({ memberID, alarm }) => [
      `"MemberID" : ${ids.member(memberID)}`,
      `"AlarmType" : ${ALARM_NAMES[alarm] ?? alarm}`,
      '',
    ]),
  ],
  roleGet: ({ response }, ids) => [
    ...header(response, ids),
    ...response.perm.flatMap(({ permType, key, range_end }) => [
      `"PermType" :  ${PERMISSION_NAMES[permType] ?? permType}`,
      `"Key" : ${goQuote(key)}`,
      `"RangeEnd" : ${goQuote(range_end)}`,
    ]),
  ],
  roleList: (response, ids) => [
    ...header(response, ids),
    ['"Roles" :', ...response.roles.map(quoted)].join(' '),
  ],
  done: ({ response }, ids) => header(response, ids),
});

/** How IDs are written: as decimal numbers, or with --hex as other commands accept them. */
interface Ids {
  member(id: string): string;
  lease(id: string): string;
}
const DECIMAL: Ids = {
  member: (id) => BigInt(`0x${id}`).toString(),
  lease: decimalLease,
};
const HEXADECIMAL: Ids = { member: hexId, lease: hexLease };

type Lines = {
  readonly [Kind in keyof Results]?: (result: Results[Kind], ids: Ids) => readonly string[];
};

function mapped(writer: Lines): Writer {
  const entries = Object.entries(writer) as [string, (result: never, ids: Ids) => readonly string[]][];
  return Object.fromEntries(
    entries.map(([kind, write]) => [
      kind,
      (result: never, { isHex }: WriterOptions) =>
        utf8(
          write(result, isHex ? HEXADECIMAL : DECIMAL)
            .map((line) => `${line}\n`)
            .join(''),
        ),
    ]),
  ) as Writer;
}

function header(response: HeaderOnly, ids: Ids): string[] {
  const { cluster_id, member_id, revision, raft_term } = response.header ?? NO_HEADER;
  return [
    `"ClusterID" : ${ids.member(cluster_id)}`,
    `"MemberID" : ${ids.member(member_id)}`,
    // Responses about members have no revision.
    ...(revision > 0 ? [`"Revision" : ${revision}`] : []),
    `"RaftTerm" : ${raft_term}`,
  ];
}

function record(prefix: '' | 'Prev', given: KeyValue, ids: Ids): string[] {
  return [
    `"${prefix}Key" : ${goQuote(given.key)}`,
    `"${prefix}CreateRevision" : ${given.create_revision}`,
    `"${prefix}ModRevision" : ${given.mod_revision}`,
    `"${prefix}Version" : ${given.version}`,
    `"${prefix}Value" : ${goQuote(given.value)}`,
    `"${prefix}Lease" : ${ids.lease(given.lease)}`,
  ];
}

function put(response: Results['put'], ids: Ids): string[] {
  return [
    ...header(response, ids),
    ...(response.prev_kv === undefined ? [] : record('Prev', response.prev_kv, ids)),
  ];
}

function range(response: Results['range']['response'], ids: Ids): string[] {
  return [
    ...header(response, ids),
    ...response.kvs.flatMap((one) => record('', one, ids)),
    `"More" : ${response.more}`,
    `"Count" : ${response.count}`,
  ];
}

function deleteRange(response: Results['deleteRange'], ids: Ids): string[] {
  return [
    ...header(response, ids),
    `"Deleted" : ${response.deleted}`,
    ...response.prev_kvs.flatMap((one) => record('Prev', one, ids)),
  ];
}

function member({ ID, name, peerURLs, clientURLs, isLearner }: Member, ids: Ids): string[] {
  return [
    `"ID" : ${ids.member(ID)}`,
    `"Name" : ${quoted(name)}`,
    ...peerURLs.map((url) => `"PeerURL" : ${quoted(url)}`),
    ...clientURLs.map((url) => `"ClientURL" : ${quoted(url)}`),
    `"IsLearner" : ${isLearner}`,
  ];
}

function quoted(text: string): string {
  return goQuote(utf8(text));
}
