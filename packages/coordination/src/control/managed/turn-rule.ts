/** The one rule by which members restart in turns: for settings, for a set's platform, and for `synod upgrade` (MC5, MC15). */
import { majoritySize } from '@synod/consensus';

/**
 * `synod upgrade` holds this key during its turn, because members of earlier releases can claim no turn for it. Its value is a name.
 * Without a lease it does not count: a mirror or an import may have copied it.
 */
export const UPGRADE_TURN_KEY = '//upgrade/turn';
/** With fewer voters, every restart is a pause. */
const VOTERS_WITH_SPARE = 3;
/** A broken member has this long to take a free turn. The wait has an end, because that member may want no turn. */
export const HEAD_START_MS = 5_000;

/** Learners that are no spares take no part. */
export interface TurnMember {
  readonly id: string;
  readonly isVoter: boolean;
  /** Undefined: it does not answer. */
  readonly standing?: TurnStanding | undefined;
}

export interface TurnStanding {
  /** It is about to restart, or does not serve yet. */
  readonly isRestarting: boolean;
  /** What it served before its last change, and does not serve again yet. Releases before 0.12 do not say. */
  readonly lost?: readonly string[];
}

export interface TurnEvidence {
  /** The cluster can do without the members that were named. */
  readonly isSafe: boolean;
  /** The members that run, and do not serve everything. */
  readonly broken: readonly string[];
}

/** `needed`: the cluster cannot do without this member now. */
export type TurnWait =
  | { readonly kind: 'restarts' | 'hasLost' | 'goesFirst'; readonly member: string }
  | { readonly kind: 'needed' };

export class TurnRule {
  private readonly nowMs: () => number;
  /** Since when only a broken member has been in the way. */
  private freeSinceMs: number | undefined;

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  /**
   * Resolves to undefined if it is this member's turn. The member must have claimed the turn before it asked for the standings. Then
   * at least one of two that ask at once sees the other.
   */
  async ask(
    self: string,
    members: readonly TurnMember[],
    gather: (without: readonly string[]) => Promise<TurnEvidence>,
  ): Promise<TurnWait | undefined> {
    const others = members.filter(({ id }) => id !== self);
    const hasLost = ({ standing }: TurnMember): boolean => (standing?.lost?.length ?? 0) > 0;
    const restarting = others.find(({ standing }) => standing?.isRestarting);
    if (restarting !== undefined) return this.wait({ kind: 'restarts', member: restarting.id });
    // A member whose own change has failed must be able to get the correction.
    const failed = members.some((one) => one.id === self && hasLost(one)) ? undefined : others.find(hasLost);
    if (failed !== undefined) return this.wait({ kind: 'hasLost', member: failed.id });

    const voterCount = members.filter(({ isVoter }) => isVoter).length;
    const answering = others.filter(({ isVoter, standing }) => isVoter && standing !== undefined).length;
    const hasSpare = voterCount >= VOTERS_WITH_SPARE;
    if (answering < (hasSpare ? majoritySize(voterCount) : voterCount - 1))
      return this.wait({ kind: 'needed' });
    // A member that gives no standing may be about to restart too, also if it still reports.
    const { isSafe, broken } = await gather([
      self,
      ...others.flatMap(({ id, standing }) => (standing ? [] : id)),
    ]);
    if (hasSpare && !isSafe) return this.wait({ kind: 'needed' });

    this.freeSinceMs ??= this.nowMs();
    const givesWay =
      broken.length > 0 && !broken.includes(self) && this.nowMs() - this.freeSinceMs < HEAD_START_MS;
    return givesWay ? { kind: 'goesFirst', member: broken[0]! } : undefined;
  }

  private wait(reason: TurnWait): TurnWait {
    // Claims of two members collide often, and end no head start.
    if (reason.kind !== 'restarts') this.freeSinceMs = undefined;
    return reason;
  }
}
