/**
 * The last automatic move of a group's leadership, and the last one by hand. Voters pass each on for as long as it binds, so that
 * every later leader knows it (W5).
 */
import { ByteReader, ByteWriter, type MemberId, type ReplicaApi } from '@synod/consensus';
import { METHOD, type PeerCalls } from '../peer-calls.ts';
import { ADVANTAGES } from './merit.ts';

/** The positions are part of the peer protocol. */
const REASONS = ['hand', ...ADVANTAGES] as const;
export type MoveReason = (typeof REASONS)[number];

/** For this long after a move of each kind, leadership stays where it is. */
const BINDS_MS = { automatic: 60_000, byHand: 600_000 } as const;
type MoveKind = keyof typeof BINDS_MS;

export interface RecentMove {
  readonly to: MemberId;
  readonly reason: MoveReason;
  /** The epoch in which the move was recorded, and its number in it. They order moves without a common clock. */
  readonly epoch: number;
  readonly number: number;
  readonly atMs: number;
}

export interface RecentMovesParts {
  readonly self: MemberId;
  readonly replica: Pick<ReplicaApi, 'status'>;
  readonly calls: Pick<PeerCalls, 'serve' | 'tell'>;
  readonly nowMs: () => number;
}

export class RecentMoves {
  readonly last: Partial<Record<MoveKind, RecentMove>> = {};
  private readonly parts: RecentMovesParts;

  constructor(parts: RecentMovesParts) {
    this.parts = parts;
    parts.calls.serve(METHOD.recentMove, (payload) => this.hear(new ByteReader(payload)));
  }

  /** How much longer the last move of a kind binds. */
  leftMs(kind: MoveKind): number {
    const move = this.last[kind];
    return move === undefined ? 0 : Math.max(0, move.atMs + BINDS_MS[kind] - this.parts.nowMs());
  }

  record(to: MemberId, reason: MoveReason): void {
    const { replica, nowMs } = this.parts;
    const kind = kindOf(reason);
    const number = (this.last[kind]?.number ?? 0) + 1;
    this.last[kind] = { to, reason, epoch: replica.status().epoch, number, atMs: nowMs() };
    this.passOn();
  }

  passOn(): void {
    const { self, replica, calls, nowMs } = this.parts;
    for (const move of Object.values(this.last)) {
      if (this.leftMs(kindOf(move.reason)) === 0) continue;
      const writer = new ByteWriter(40);
      writer.latin1(move.to);
      writer.u8(REASONS.indexOf(move.reason));
      writer.varint(move.epoch);
      writer.varint(move.number);
      writer.varint(Math.floor(nowMs() - move.atMs));
      const bytes = writer.finish();
      for (const voter of replica.status().membership.voters)
        if (voter !== self) calls.tell(voter, METHOD.recentMove, bytes);
    }
  }

  private hear(reader: ByteReader): void {
    const to = reader.latin1() as MemberId;
    // A reason that only a later release knows is that of an automatic move.
    const reason = REASONS[reader.u8()] ?? 'hindrance';
    const epoch = reader.varint();
    const number = reader.varint();
    const atMs = this.parts.nowMs() - reader.varint();
    const known = this.last[kindOf(reason)];
    if (known === undefined || (epoch - known.epoch || number - known.number) > 0)
      this.last[kindOf(reason)] = { to, reason, epoch, number, atMs };
  }
}

function kindOf(reason: MoveReason): MoveKind {
  return reason === 'hand' ? 'byHand' : 'automatic';
}
