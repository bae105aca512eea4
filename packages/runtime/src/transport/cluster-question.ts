/**
 * The question "which cluster is this?", sent to a peer address by a member that is about to join. The answer is JSON
 * after a header. Question and answer begin with words that nothing else on these ports begins with.
 *
 *     question: SYNODASK\n · version u8
 *     request:  SYNODASK\n · 2 u8 · cluster, 16 hex digits · member, 16 hex digits · needs a new id u8
 *     answer:   SYNODASK\n · version u8 · length u32 · JSON
 *
 * The request is that of a damaged member for its repair. Earlier releases take it for the question.
 */

import type { ProtocolName } from '@synod/consensus';
import { MalformedBytes } from '@synod/consensus/bytes/malformed.ts';
import type { RepairRequest, RepairVerdict } from '@synod/coordination/control/grant-repair.ts';

export interface ListedMember {
  /** 16 hex digits. */
  readonly id: string;
  /** Empty if the member has never started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** What a new member must know about its cluster. */
export interface ClusterFacts {
  /** 16 hex digits. */
  readonly clusterId: string;
  readonly protocol: ProtocolName;
  /** The members before the first entry of the log. All members give the same list. */
  readonly founders: readonly ListedMember[];
  /** The current members, as far as the answering member knows. */
  readonly members: readonly ListedMember[];
  /** Undefined: the member runs an earlier release. */
  readonly clusterVersion?: number;
  /** For a new observer. Undefined: the member takes none at present. */
  readonly generation?: number | undefined;
  /** Only in the answer to a request. */
  readonly repair?: RepairVerdict;
}

const MAGIC = 'SYNODASK\n';
const VERSION = 1;
const REQUEST_CODE = 2;
const ID_BYTES = 16;
const HEAD_BYTES = MAGIC.length + 1 + 4;
const ANSWER_BYTES_MAX = 1024 * 1024;

export const CLUSTER_QUESTION: Uint8Array = Buffer.from(`${MAGIC}${String.fromCharCode(VERSION)}`, 'latin1');

/** Whether bytes may still become the question. False for the first bytes that a hello also begins with. */
export function mayBeClusterQuestion(bytes: Uint8Array): boolean {
  const start = Buffer.from(bytes.subarray(0, MAGIC.length)).toString('latin1');
  return start.length > MAGIC.indexOf('A') && MAGIC.startsWith(start);
}

export function encodeRepairRequest({ clusterId, memberId, needsNewId }: RepairRequest): Uint8Array {
  return Buffer.concat([
    Buffer.from(MAGIC),
    Buffer.of(REQUEST_CODE),
    Buffer.from(clusterId + memberId),
    Buffer.of(Number(needsNewId)),
  ]);
}

/** Undefined if it is incomplete. An invalid request counts as the plain question. */
export function decodeClusterQuestion(bytes: Buffer): { readonly request?: RepairRequest } | undefined {
  if (bytes.length < CLUSTER_QUESTION.length) return undefined;
  if (bytes[MAGIC.length] !== REQUEST_CODE) return {};
  const body = bytes.subarray(CLUSTER_QUESTION.length);
  if (body.length <= 2 * ID_BYTES) return undefined;
  const clusterId = body.toString('latin1', 0, ID_BYTES);
  const memberId = body.toString('latin1', ID_BYTES, 2 * ID_BYTES);
  return isId(memberId) ? { request: { clusterId, memberId, needsNewId: body[2 * ID_BYTES] === 1 } } : {};
}

export function encodeClusterFacts(facts: ClusterFacts): Uint8Array {
  const json = Buffer.from(JSON.stringify(facts), 'utf8');
  const head = Buffer.alloc(HEAD_BYTES);
  head.write(MAGIC, 'latin1');
  head.writeUInt8(VERSION, MAGIC.length);
  head.writeUInt32LE(json.length, MAGIC.length + 1);
  return Buffer.concat([head, json]);
}

/** Undefined if the answer is incomplete. @throws MalformedBytes if it is no valid answer */
export function decodeClusterFacts(bytes: Buffer): ClusterFacts | undefined {
  const start = bytes.subarray(0, MAGIC.length).toString('latin1');
  if (!MAGIC.startsWith(start))
    throw new MalformedBytes('what listens there is no member of a Synod cluster');
  if (bytes.length < HEAD_BYTES) return undefined;
  const version = bytes.readUInt8(MAGIC.length);
  if (version !== VERSION)
    throw new MalformedBytes(
      `the member there speaks version ${version} of the question; run the same version everywhere`,
    );
  const length = bytes.readUInt32LE(MAGIC.length + 1);
  if (length > ANSWER_BYTES_MAX) throw new MalformedBytes(`an answer of ${length} bytes`);
  if (bytes.length < HEAD_BYTES + length) return undefined;
  return checkedFacts(bytes.subarray(HEAD_BYTES, HEAD_BYTES + length).toString('utf8'));
}

function checkedFacts(json: string): ClusterFacts {
  let facts: unknown;
  try {
    facts = JSON.parse(json);
  } catch {
    facts = undefined;
  }
  if (!isClusterFacts(facts)) throw new MalformedBytes('an answer that tells of no cluster');
  return facts;
}

/** Checks a value from a peer or a file. */
export function isClusterFacts(value: unknown): value is ClusterFacts {
  if (typeof value !== 'object' || value === null) return false;
  const {
    clusterId,
    protocol,
    founders,
    members,
    repair,
    generation = 0,
  } = value as Partial<Record<keyof ClusterFacts, unknown>>;
  return (
    isId(clusterId) &&
    Number.isSafeInteger(generation) &&
    (repair === undefined || isVerdict(repair)) &&
    (protocol === 'raft' || protocol === 'paxos') &&
    [founders, members].every((list) => Array.isArray(list) && list.length > 0 && list.every(isListedMember))
  );
}

function isVerdict(value: unknown): value is RepairVerdict {
  const { kind, memberId, reason } = (value ?? {}) as Record<string, unknown>;
  return kind === 'granted'
    ? isId(memberId)
    : (kind === 'later' || kind === 'never') && typeof reason === 'string';
}

export function isListedMember(value: unknown): value is ListedMember {
  if (typeof value !== 'object' || value === null) return false;
  const { id, name, peerUrls } = value as Partial<Record<keyof ListedMember, unknown>>;
  return (
    isId(id) &&
    typeof name === 'string' &&
    Array.isArray(peerUrls) &&
    peerUrls.every((url) => typeof url === 'string' && URL.canParse(url))
  );
}

function isId(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{16}$/.test(value);
}
