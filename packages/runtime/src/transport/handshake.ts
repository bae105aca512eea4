/**
 * The handshake between members. The connecting side names its cluster, itself and the member that it expects. The
 * accepting side welcomes it or gives the reason for a refusal, so that both sides log the same reason.
 */
import {
  ByteReader,
  ByteWriter,
  continuesLife,
  DATA_LINK_KINDS,
  type LinkKind,
  MalformedBytes,
  readHexId,
  writeHexId,
} from '@synod/consensus';
import { FIRST_OBSERVER_LIFE } from '@synod/coordination';

export interface Hello {
  readonly kind: LinkKind;
  readonly clusterId: string;
  readonly from: string;
  readonly to: string;
  /** The life of the connecting member: see `lifeOf` in the engine. */
  readonly life: number;
}

export function isOfObserver(hello: Hello | undefined): boolean {
  return hello !== undefined && hello.life >= FIRST_OBSERVER_LIFE;
}

export type Answer =
  | { readonly kind: 'welcome' }
  | { readonly kind: 'wrongCluster'; readonly clusterId: string }
  | { readonly kind: 'wrongMember'; readonly memberId: string }
  | { readonly kind: 'unknownMember' }
  | { readonly kind: 'removed' }
  | { readonly kind: 'otherLife' }
  | { readonly kind: 'wrongVersion'; readonly version: number };

export type RefusingAnswer = Exclude<Answer, { kind: 'welcome' }>;

const MAGIC = 'SYNODPEER\n';
const PROTOCOL_VERSION = 2;
export const HELLO_BYTES = MAGIC.length + 2 + 4 * 8;
export const ANSWER_BYTES = MAGIC.length + 2 + 8;

const ANSWER_CODES: Readonly<Record<Answer['kind'], number>> = {
  welcome: 0,
  wrongCluster: 1,
  wrongMember: 2,
  unknownMember: 3,
  wrongVersion: 4,
  otherLife: 5,
  removed: 6,
};
/** By their numbers on the wire. Earlier releases know the first two, and take any other for `prompt`. */
const LINK_KINDS: readonly LinkKind[] = ['prompt', 'bulk', 'beat', ...DATA_LINK_KINDS];
const NO_ID = '0000000000000000';

export function encodeHello(hello: Hello): Uint8Array {
  const writer = new ByteWriter(HELLO_BYTES);
  writer.raw(Buffer.from(MAGIC, 'latin1'));
  writer.u8(PROTOCOL_VERSION);
  writer.u8(LINK_KINDS.indexOf(hello.kind));
  writeHexId(writer, hello.clusterId);
  writeHexId(writer, hello.from);
  writeHexId(writer, hello.to);
  writeHexId(writer, hello.life.toString(16).padStart(16, '0'));
  return writer.finish();
}

/** A hello in a version of the protocol that this member does not know. Only the version can be read. */
export interface ForeignHello {
  readonly version: number;
}

/** @throws MalformedBytes if it is not a hello */
export function decodeHello(bytes: Uint8Array): Hello | ForeignHello {
  const reader = new ByteReader(bytes);
  checkMagic(reader);
  const version = reader.u8();
  if (version !== PROTOCOL_VERSION) return { version };
  const kind = LINK_KINDS[reader.u8()] ?? 'prompt';
  return {
    kind,
    clusterId: readHexId(reader),
    from: readHexId(reader),
    to: readHexId(reader),
    life: Number.parseInt(readHexId(reader), 16),
  };
}

/** Whether bytes may still become a hello. Anything else is refused at its first wrong byte. */
export function mayBeHello(bytes: Uint8Array): boolean {
  const start = Buffer.from(bytes.subarray(0, MAGIC.length)).toString('latin1');
  return MAGIC.startsWith(start);
}

export function encodeAnswer(answer: Answer): Uint8Array {
  const writer = new ByteWriter(ANSWER_BYTES);
  writer.raw(Buffer.from(MAGIC, 'latin1'));
  writer.u8(PROTOCOL_VERSION);
  writer.u8(ANSWER_CODES[answer.kind]);
  if (answer.kind === 'wrongCluster') writeHexId(writer, answer.clusterId);
  else if (answer.kind === 'wrongMember') writeHexId(writer, answer.memberId);
  else writeHexId(writer, NO_ID);
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeAnswer(bytes: Uint8Array): Answer {
  const reader = new ByteReader(bytes);
  checkMagic(reader);
  const version = reader.u8();
  const code = reader.u8();
  if (version !== PROTOCOL_VERSION || code === ANSWER_CODES.wrongVersion)
    return { kind: 'wrongVersion', version };
  switch (code) {
    case ANSWER_CODES.welcome:
      return { kind: 'welcome' };
    case ANSWER_CODES.wrongCluster:
      return { kind: 'wrongCluster', clusterId: readHexId(reader) };
    case ANSWER_CODES.wrongMember:
      return { kind: 'wrongMember', memberId: readHexId(reader) };
    case ANSWER_CODES.unknownMember:
      return { kind: 'unknownMember' };
    case ANSWER_CODES.otherLife:
      return { kind: 'otherLife' };
    case ANSWER_CODES.removed:
      return { kind: 'removed' };
    default:
      throw new MalformedBytes(`an unknown answer: ${code}`);
  }
}

function checkMagic(reader: ByteReader): void {
  if (Buffer.from(reader.raw(MAGIC.length)).toString('latin1') !== MAGIC)
    throw new MalformedBytes('not a member of a Synod cluster');
}

/** The log message of the refused side: what is wrong, and what to do. */
export function describeRefusal(answer: RefusingAnswer, clusterId: string): string {
  switch (answer.kind) {
    case 'wrongCluster':
      return `cluster ID mismatch: this member is of cluster ${clusterId}, the peer of ${answer.clusterId}; check --initial-cluster and --initial-cluster-token of both, and after a restore that both are of one backup`;
    case 'wrongMember':
      return `the peer at this address is member ${answer.memberId}, not the one expected; unless it was just replaced, check --initial-cluster`;
    case 'unknownMember':
      return 'the peer does not know this member; check its --initial-cluster';
    case 'removed':
      return 'this member has been removed from the cluster';
    case 'otherLife':
      return 'this member has already been bootstrapped: the cluster knows it by a data directory that is not this one, or by a later state of it';
    case 'wrongVersion':
      return `the peer speaks version ${answer.version} of the members' protocol; run the same version everywhere`;
  }
}

/** For a managed member or an observer, which has no flags for founding a cluster. */
export function withoutFoundingFlags(refusal: string): string {
  return refusal.replace(/;[^;]*--initial-cluster.*/, '; if this lasts, run `synod health`');
}

/** The log message of the refusing side. */
export function describeStranger(hello: Hello | ForeignHello, answer: RefusingAnswer): string {
  if ('version' in hello)
    return `a peer speaks version ${hello.version} of the members' protocol, this member ${PROTOCOL_VERSION}; run the same version everywhere`;
  if (isOfObserver(hello))
    return `the observer ${hello.from} looked for another cluster or peer at this address; it corrects that by itself`;
  switch (answer.kind) {
    case 'wrongCluster':
      return `cluster ID mismatch: member ${hello.from} of cluster ${hello.clusterId} connected to this one of ${answer.clusterId}; check its --initial-cluster and --initial-cluster-token`;
    case 'wrongMember':
      return `member ${hello.from} looked for member ${hello.to} at the address of ${answer.memberId}; unless this member was just replaced, check its --initial-cluster`;
    case 'unknownMember':
      return `member ${hello.from} is not in this cluster; check its --initial-cluster`;
    case 'removed':
      return `member ${hello.from} was removed from this cluster and still runs; it is told to stop`;
    case 'otherLife':
      return `member ${hello.from} came back without what it knew: its data directory is new or an old copy`;
    case 'wrongVersion':
      return `member ${hello.from} speaks another version of the members' protocol`;
  }
}

/** What this member knows about a peer's membership. */
export type PeerStanding = 'member' | 'removed' | 'unknown';

/** Decides whether to accept a peer. */
export function judgeHello(
  hello: Hello | ForeignHello,
  here: {
    readonly clusterId: string;
    readonly formerClusterIds?: readonly string[];
    readonly id: string;
    readonly standing: (id: string) => PeerStanding;
    /** The life by which the cluster knows a member, or undefined if it has none yet. */
    readonly knownLife: (id: string) => number | undefined;
  },
): Answer {
  if ('version' in hello) return { kind: 'wrongVersion', version: PROTOCOL_VERSION };
  if (here.formerClusterIds?.includes(hello.clusterId)) return { kind: 'removed' };
  if (hello.clusterId !== here.clusterId) return { kind: 'wrongCluster', clusterId: here.clusterId };
  if (hello.to !== here.id) return { kind: 'wrongMember', memberId: here.id };
  // An observer has no vote to forget.
  if (isOfObserver(hello)) return { kind: 'welcome' };
  const standing = here.standing(hello.from);
  if (standing === 'unknown') return { kind: 'unknownMember' };
  if (standing === 'removed') return { kind: 'removed' };
  // The member has forgotten its votes and acknowledgements, so it must not take part again (pitfall 30).
  const known = here.knownLife(hello.from);
  return known === undefined || continuesLife(hello.life, known)
    ? { kind: 'welcome' }
    : { kind: 'otherLife' };
}
