/** The messages between an observer and its parent, and their bytes. They are the same for Raft and Multi-Paxos. */
import { COUNT, type FieldCodec, fieldsOf, LATIN1, listOf } from '../bytes/fields.ts';
import { readHexId, writeHexId } from '../bytes/hex-id.ts';
import type { FeedPeer, SnapshotMeta } from '../core/effects.ts';
import {
  createMessageCodec,
  readEntryKind,
  readEpoch,
  readFlag,
  readIndex,
  readMember,
  readPayload,
  readSnapshotMeta,
  writeFlag,
  writeMember,
  writeSnapshotMeta,
  writeValue,
} from '../core/message-codec.ts';
import type { MessageCodec } from '../core/messages.ts';
import type { ReadQuestion } from '../reads/forwarded-reads.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { type Epoch, GROUP_ZERO, type LogIndex, type MemberId, memberId } from '../vocabulary/numbers.ts';

/** What a parent knows of the cluster. */
export interface Word {
  /** From a member down to the sender. */
  readonly path: readonly MemberId[];
  readonly epoch: Epoch;
  readonly leader: MemberId | undefined;
  readonly commitIndex: LogIndex;
  /** Since a quorum last confirmed that the member at the top keeps up. */
  readonly ageMs: number;
  /** The sender's election timeout in force. */
  readonly timeoutMs: number;
  readonly zone: string;
  /** The sender leads or is a witness, and feeds only those who find nobody else. */
  readonly isReluctant: boolean;
}

export interface Seeker {
  readonly generation: number;
  readonly zone: string;
  /** See `ObserverOptions`. */
  readonly address: string;
  readonly lastIndex: LogIndex;
}

/** From an observer to its parent, or to one that may become it. */
export type ChildMessage =
  /** Answered with `offer`. */
  | (Seeker & { readonly kind: 'seek' })
  /** Begins the feed, keeps it alive and acknowledges it. A parent without room answers with `refusal`. */
  | (Seeker & {
      readonly kind: 'follow';
      readonly appliedIndex: LogIndex;
      /** Entries after `lastIndex` were lost. */
      readonly hasGap: boolean;
      readonly life: number;
      readonly timeoutMs: number;
    })
  | { readonly kind: 'leave' }
  | ({ readonly kind: 'read' } & ReadQuestion);

export type ParentMessage =
  | {
      readonly kind: 'offer';
      readonly word: Word;
      readonly hasRoom: boolean;
      /** Children that may suit the seeker better. */
      readonly referrals: readonly FeedPeer[];
    }
  | { readonly kind: 'word'; readonly word: Word }
  /** `isOutdated`: the receiver is of an earlier generation, so its log may differ from the cluster's (O6). */
  | { readonly kind: 'refusal'; readonly isOutdated: boolean }
  /** Committed, and consecutive. */
  | { readonly kind: 'entries'; readonly entries: readonly Entry[] }
  | { readonly kind: 'snapshot'; readonly meta: SnapshotMeta }
  | ({ readonly kind: 'readable'; readonly index: LogIndex } & ReadQuestion);

export type FeedMessage = ChildMessage | ParentMessage;
export type FeedMessageOf<Kind> = Extract<FeedMessage, { kind: Kind }>;

const INDEX: FieldCodec<LogIndex> = { write: COUNT.write, read: readIndex };
const FLAG: FieldCodec<boolean> = { write: writeFlag, read: readFlag };
const ID: FieldCodec<MemberId> = { write: writeHexId, read: (reader) => memberId(readHexId(reader)) };
const ENTRY: FieldCodec<Entry> = {
  write(writer, entry) {
    writer.varint(entry.index);
    writer.varint(entry.epoch);
    writeValue(writer, entry);
  },
  read(reader) {
    const index = readIndex(reader);
    const epoch = readEpoch(reader);
    const kind = readEntryKind(reader);
    return { index, epoch, kind, payload: readPayload(reader, kind) };
  },
};
const WORD = fieldsOf<Word>({
  path: listOf(ID),
  epoch: { write: COUNT.write, read: readEpoch },
  leader: { write: writeMember, read: readMember },
  commitIndex: INDEX,
  ageMs: COUNT,
  timeoutMs: COUNT,
  zone: LATIN1,
  isReluctant: FLAG,
});
const SEEKER = { generation: COUNT, zone: LATIN1, address: LATIN1, lastIndex: INDEX };

/** The fields of each kind, in their order on the wire. */
const BODIES: { readonly [Kind in FeedMessage['kind']]: FieldCodec<Omit<FeedMessageOf<Kind>, 'kind'>> } = {
  seek: fieldsOf(SEEKER),
  follow: fieldsOf({
    ...SEEKER,
    appliedIndex: INDEX,
    hasGap: FLAG,
    life: COUNT,
    timeoutMs: COUNT,
  }),
  leave: fieldsOf({}),
  read: fieldsOf({ life: COUNT, request: COUNT }),
  offer: fieldsOf({
    word: WORD,
    hasRoom: FLAG,
    referrals: listOf(fieldsOf<FeedPeer>({ id: ID, address: LATIN1 })),
  }),
  word: fieldsOf({ word: WORD }),
  refusal: fieldsOf({ isOutdated: FLAG }),
  entries: fieldsOf({ entries: listOf(ENTRY) }),
  snapshot: fieldsOf<{ meta: SnapshotMeta }>({ meta: { write: writeSnapshotMeta, read: readSnapshotMeta } }),
  readable: fieldsOf({ life: COUNT, request: COUNT, index: INDEX }),
};

export function createFeedCodec(): MessageCodec {
  return createMessageCodec<FeedMessage>({
    protocol: 'feed',
    version: 1,
    group: GROUP_ZERO,
    kindCodes: {
      seek: 1,
      follow: 2,
      leave: 3,
      read: 4,
      offer: 5,
      word: 6,
      refusal: 7,
      entries: 8,
      snapshot: 9,
      readable: 10,
    },
    writeBody: (writer, message) => BODIES[message.kind].write(writer, message as never),
    readBody: (reader, kind) => Object.assign(BODIES[kind].read(reader), { kind }) as FeedMessage,
    isUrgent: ({ kind }) => kind !== 'entries',
  });
}
