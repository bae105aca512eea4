/** Brings one start of an observer into the roster, and notices when it is no longer there. */
import type { ReplicaApi } from '@synod/consensus';
import type { ObserverFacts, ObserverRoster } from '../../observers/observers-module.ts';
import type { LeaderCalls } from '../leader-calls.ts';
import { METHOD } from '../peer-calls.ts';
import { ENROL_ANSWER, ENROL_REQUEST, ROUND_MS } from './sighting.ts';

/**
 * - `nameTaken`: a member or a present observer has the name. This one keeps asking.
 * - `displaced`: another observer has taken the name. This one must stop.
 * - `forgotten`: it was absent for too long, or was removed. It must start again, with a new life.
 */
export type EnrolmentTrouble = 'nameTaken' | 'displaced' | 'forgotten';

export interface OwnEnrolmentParts {
  readonly facts: ObserverFacts;
  readonly roster: ObserverRoster;
  readonly replica: Pick<ReplicaApi, 'read'>;
  readonly machine: { readonly appliedIndex: number };
  readonly leaderCalls: Pick<LeaderCalls, 'ask'>;
  readonly nowMs: () => number;
  /** The observer has applied everything that was committed before it started. */
  readonly enrolled: () => void;
  readonly trouble: (trouble: EnrolmentTrouble) => void;
}

export class OwnEnrolment {
  private readonly parts: OwnEnrolmentParts;
  /** A life never enrols again after it could propose, because the cluster has forgotten which of its proposals were applied. */
  stage: 'asking' | 'enrolled' | 'ended' = 'asking';
  private askAtMs = 0;

  constructor(parts: OwnEnrolmentParts) {
    this.parts = parts;
  }

  tick(): void {
    const { facts, roster, nowMs, enrolled, trouble } = this.parts;
    const isEnrolled = roster.isEnrolled(facts.id, facts.life);
    if (this.stage === 'enrolled' && !isEnrolled) {
      this.stage = 'ended';
      trouble(roster.named(facts.name) === undefined ? 'forgotten' : 'displaced');
    } else if (this.stage === 'asking' && isEnrolled) {
      this.stage = 'enrolled';
      enrolled();
    } else if (this.stage === 'asking' && nowMs() >= this.askAtMs) this.ask();
  }

  private ask(): void {
    const { facts, roster, replica, machine, leaderCalls, nowMs, trouble } = this.parts;
    this.askAtMs = Number.POSITIVE_INFINITY;
    replica.read((failure) => {
      if (failure !== undefined || this.stage !== 'asking' || roster.isEnrolled(facts.id, facts.life)) {
        this.askAtMs = 0;
        return;
      }
      const request = ENROL_REQUEST.encode({ facts, seenIndex: machine.appliedIndex });
      leaderCalls.ask(METHOD.enrolObserver, request, ENROL_ANSWER.decode, (answer) => {
        this.askAtMs = answer === 'again' ? 0 : nowMs() + ROUND_MS;
        if (answer === 'nameTaken') trouble(answer);
      });
    });
  }
}
