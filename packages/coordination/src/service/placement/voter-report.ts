/** What a voter tells the other voters about itself, and its bytes. Later releases may append fields. */
import { ByteReader, ByteWriter, type MemberId } from '@synod/consensus';

/** A member of rank 0 never leads for long. */
export const DEFAULT_LEADER_RANK = 1;

/**
 * - `none`: there is no link to the peer, and no reports come from it.
 * - `linked`: there is a link, but no reports come. An earlier release sends none.
 * - `inward`: the peer's reports come, and say that it gets none in return.
 * - `mutual`: reports pass in both directions.
 */
const CONTACTS = ['none', 'linked', 'inward', 'mutual'] as const;
export type Contact = (typeof CONTACTS)[number];

/** Why a member should not lead. The positions are part of the peer protocol. */
const HINDRANCES = [
  undefined,
  'stopping',
  'removed',
  'corrupt',
  'awaitsState',
  'diskFull',
  'cutOff',
  'gaveWay',
] as const;
export type Hindrance = NonNullable<(typeof HINDRANCES)[number]>;

export interface PeerContact {
  readonly peer: MemberId;
  readonly contact: Contact;
  /** Undefined: not measured. */
  readonly roundTripMs: number | undefined;
}

export interface VoterReport {
  readonly id: MemberId;
  readonly rank: number;
  readonly hindrance: Hindrance | undefined;
  /** The longest recent time of a small sync. 0: nothing was written lately. */
  readonly syncMs: number;
  /** The longest recent delay of the event loop. */
  readonly stallMs: number;
  readonly peers: readonly PeerContact[];
}

export function contactOf(report: VoterReport, peer: MemberId): PeerContact | undefined {
  return report.peers.find((one) => one.peer === peer);
}

/** Whether the author of a report gets the reports of a peer. */
export function hears(report: VoterReport, peer: MemberId): boolean {
  const contact = contactOf(report, peer)?.contact;
  return contact === 'inward' || contact === 'mutual';
}

export function encodeReport({ rank, hindrance, syncMs, stallMs, peers }: VoterReport): Uint8Array {
  const writer = new ByteWriter(16 + 24 * peers.length);
  writer.varint(rank);
  writer.u8(HINDRANCES.indexOf(hindrance));
  writer.varint(Math.round(syncMs));
  writer.varint(Math.round(stallMs));
  writer.varint(peers.length);
  for (const { peer, contact, roundTripMs } of peers) {
    writer.latin1(peer);
    writer.u8(CONTACTS.indexOf(contact));
    writer.varint(roundTripMs === undefined ? 0 : 1 + Math.round(roundTripMs));
  }
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeReport(id: MemberId, bytes: Uint8Array): VoterReport {
  const reader = new ByteReader(bytes);
  const rank = reader.varint();
  const code = reader.u8();
  // A hindrance that only a later release knows is still one.
  const hindrance = code < HINDRANCES.length ? HINDRANCES[code] : 'stopping';
  const syncMs = reader.varint();
  const stallMs = reader.varint();
  const peers: PeerContact[] = [];
  for (let left = reader.varint(); left > 0; left--) {
    const peer = reader.latin1() as MemberId;
    const contact = CONTACTS[reader.u8()] ?? 'none';
    const roundTrip = reader.varint();
    peers.push({ peer, contact, roundTripMs: roundTrip === 0 ? undefined : roundTrip - 1 });
  }
  return { id, rank, hindrance, syncMs, stallMs, peers };
}
