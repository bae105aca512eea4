/**
 * Client requests to transfer leadership. Starts the transfer, and answers once the other voter leads or the core has
 * given up.
 */
import { type MemberId, type ReplicaApi, type Ticks, ticksNow } from '@synod/consensus';
import type { Completion, LeaderMoved, ServiceErrorCode, ServiceFailure } from './service-api.ts';

export interface LeaderMovesParts {
  readonly self: MemberId;
  readonly replica: Pick<ReplicaApi, 'status' | 'transferLeadership'>;
  /** How long a request waits while no leader is known. */
  readonly timeoutTicks: Ticks;
  readonly rankOf: (member: MemberId) => number | undefined;
  /** A move has succeeded. Called before the client gets its answer. */
  readonly moved: (to: MemberId) => void;
}

interface Move {
  readonly to: MemberId;
  readonly completion: Completion<LeaderMoved | ServiceFailure>;
  ageTicks: number;
}

const MOVED: LeaderMoved = { kind: 'leaderMoved' };

export class LeaderMoves {
  private readonly parts: LeaderMovesParts;
  private moves: Move[] = [];

  constructor(parts: LeaderMovesParts) {
    this.parts = parts;
  }

  move(to: string, completion: Completion<LeaderMoved | ServiceFailure>): void {
    const { self, replica, rankOf } = this.parts;
    const { role, membership } = replica.status();
    const voter = membership.voters.find((id) => id === to);
    if (role !== 'leader') completion.complete(failure('notLeader'));
    else if (voter === undefined) completion.complete(failure('badLeaderTransferee'));
    else if (rankOf(voter) === 0) completion.complete(failure('transfereeOfRankZero'));
    else if (voter === self) this.succeed({ to: voter, completion });
    else {
      this.moves.push({ to: voter, completion, ageTicks: 0 });
      replica.transferLeadership(voter);
    }
  }

  tick(): void {
    for (const move of this.moves) move.ageTicks++;
    this.look();
  }

  /** This member's role or its leader changed. */
  roleChanged(): void {
    this.look();
  }

  stop(): void {
    for (const { completion } of this.take(() => true)) completion.complete(failure('stopped'));
  }

  private look(): void {
    if (this.moves.length === 0) return;
    const { leader, role, transferring } = this.parts.replica.status();
    for (const move of this.take(({ to }) => to === leader)) this.succeed(move);
    // The transfer failed if this member still leads without one, or if another member leads.
    const isOver = role === 'leader' ? !transferring : leader !== undefined;
    const isLate = ({ ageTicks }: Move): boolean => isOver || ageTicks > ticksNow(this.parts.timeoutTicks);
    for (const { completion } of this.take(isLate)) completion.complete(failure('leaderTransferFailed'));
  }

  private succeed({ to, completion }: Omit<Move, 'ageTicks'>): void {
    this.parts.moved(to);
    completion.complete(MOVED);
  }

  private take(which: (move: Move) => boolean): Move[] {
    const taken = this.moves.filter(which);
    if (taken.length > 0) this.moves = this.moves.filter((move) => !which(move));
    return taken;
  }
}

function failure(code: ServiceErrorCode): ServiceFailure {
  return { kind: 'serviceFailure', code };
}
