/** Gathers the facts for `TurnRule` at a member, and watches whether the member serves again after a change (MC5, MC15). */

import { keyspaceModule } from '../../keyspace/keyspace-module.ts';
import { isPlainLearner, key, NO_LEASE } from '../../state/values.ts';
import type { MemberControl } from '../member-control.ts';
import type { ControlPorts } from '../ports.ts';
import { idsOf, spareOf, takeSurvey } from '../survey.ts';
import { isServedElsewhere, lacksOf } from './lacks.ts';
import { type StandingMember, standingsOf } from './standings.ts';
import { type TurnMember, TurnRule, UPGRADE_TURN_KEY } from './turn-rule.ts';

/** An election or a failover ends within this time. What no member serves for longer was not lost by this member's change. */
const OUTAGE_MS = 15_000;
/** Observers take turns by the clock, so that they need not ask each other. More than OBSERVER_TURNS_MAX share turns. */
const OBSERVER_TURN_MS = 5_000;
const OBSERVER_TURNS_MAX = 30;

/** The last start after which the member served. It is durable, so that a restart does not let a failed change go on. */
export interface StartProof {
  /** Stands for its settings. In a set, also for its release and command line. */
  readonly start: string;
  /** What the member did not serve before its next change. That change need not mend it. */
  readonly lacks: readonly string[];
}

export interface ProofStore {
  read(): StartProof | undefined;
  write(proof: StartProof): void;
}

/** It outlasts the restarts within a process. */
export class RestartTurns {
  /** See `TurnStanding`. */
  lost: readonly string[] = [];
  private readonly proofs: ProofStore;
  private start = '';
  private rule: TurnRule | undefined;
  private outageSinceMs: number | undefined;

  constructor(proofs: ProofStore) {
    this.proofs = proofs;
  }

  /**
   * Call it for each start. Without a proof, nobody knows what the member has served: it is new, or has run a release before 0.12.
   * @param mustServeAll whether such a member must serve everything. A second start accepts what it lacks
   */
  begin(start: string, mustServeAll: boolean): void {
    const proof = this.proofs.read();
    this.start = start;
    this.outageSinceMs = undefined;
    this.lost = (proof === undefined ? mustServeAll : proof.start !== start) ? ['anything'] : [];
    if (proof === undefined) this.proofs.write({ start, lacks: [] });
  }

  /** For the settings of this version. */
  async isTurnForSettings(control: MemberControl, version: number): Promise<boolean> {
    const members = await standingsOf(control.ports);
    // The settings may just have been taken back.
    if (members.some(({ standing }) => (standing?.version ?? 0) > version)) return false;
    // Settings go no further once they have failed at a member that agreed to them.
    if (members.some(({ standing }) => standing?.failure !== undefined && !standing.wasAway)) return false;
    return await this.isTurn(control, members);
  }

  /** The member must report `isRestarting` before it asks for the standings. */
  async isTurn({ ports, departures }: MemberControl, members: readonly StandingMember[]): Promise<boolean> {
    const { machine, service } = ports.cluster;
    const self = service.memberId;
    let lacks: string[] = [];
    this.rule ??= new TurnRule(ports.nowMs);
    const wait = await this.rule.ask(self, turnMembers(members), async (without) => {
      const survey = await takeSurvey(ports);
      lacks = lacksOf(survey, self);
      const isBroken = (id: string): boolean =>
        lacksOf(survey, id).some((lack) => isServedElsewhere(survey, lack));
      return {
        isSafe: await departures.mayRestart(without, survey),
        broken: survey.listed.flatMap(({ id }) => (isBroken(id) ? id : [])),
      };
    });
    // The survey has brought the state up to date. It may have taken seconds, in which a voter that it counts on was removed.
    const isOutdated = members.some(({ id, isLearner }) => !isLearner && !machine.directory.member(id));
    if (!machine.isAtRest) return false;
    const { lease = NO_LEASE } = machine.state(keyspaceModule).recordOf(key(UPGRADE_TURN_KEY)) ?? {};
    if (wait !== undefined || isOutdated || lease !== NO_LEASE) return false;
    this.prove(lacks);
    this.rule = undefined;
    return true;
  }

  /** Call it often while the member serves. Once nothing is lost, a later failure does not count. */
  async watch(ports: ControlPorts): Promise<void> {
    const self = ports.cluster.service.memberId;
    // Nobody waits for an observer.
    if (!ports.cluster.machine.directory.member(self)) this.lost = [];
    const { lost } = this;
    if (lost.length === 0) return;
    const survey = await takeSurvey(ports);
    const { current, voterSets } = survey.groups[0]!;
    // A member that hears only a minority cannot tell what the others serve.
    const isInformed = idsOf(current).includes(self) && spareOf(current, voterSets) >= 0;
    if (this.lost !== lost || !isInformed) return;
    const lacks = lacksOf(survey, self);
    const missing = lacks.filter((lack) => !this.proofs.read()?.lacks.includes(lack));
    const isOutage = !missing.some((lack) => isServedElsewhere(survey, lack));
    this.outageSinceMs = isOutage ? (this.outageSinceMs ?? ports.nowMs()) : undefined;
    this.lost = ports.nowMs() - (this.outageSinceMs ?? ports.nowMs()) < OUTAGE_MS ? missing : [];
    this.prove(lacks);
  }

  /** For a member that may be killed and changed without a turn. */
  async noteLacks(ports: ControlPorts): Promise<void> {
    const survey = await takeSurvey(ports);
    if (survey.groups[0]!.isServed) this.prove(lacksOf(survey, ports.cluster.service.memberId));
  }

  private prove(lacks: readonly string[]): void {
    if (this.lost.length === 0) this.proofs.write({ start: this.start, lacks });
  }
}

function turnMembers(members: readonly StandingMember[]): TurnMember[] {
  return members
    .filter((member) => !isPlainLearner(member))
    .map(({ id, isLearner, standing }) => ({ id, isVoter: !isLearner, standing }));
}

/** An observer takes settings only after all members that run have taken them. */
export async function isObserversTurn(
  { cluster: { observers, service }, wallClockMs }: ControlPorts,
  version: number,
  askForStandings: () => Promise<StandingMember[]>,
): Promise<boolean> {
  const ids = observers!.roster
    .list()
    .map(({ id }) => id)
    .sort();
  const turns = Math.min(ids.length, OBSERVER_TURNS_MAX);
  const intoTurn = ((wallClockMs() / OBSERVER_TURN_MS) % turns) - (ids.indexOf(service.memberId) % turns);
  // The second half of a turn is left for the restart. Without a leader it could not start again.
  if (!(intoTurn >= 0 && intoTurn < 0.5 && service.hasLeader)) return false;
  const isDone = ({ standing }: StandingMember): boolean =>
    standing === undefined || (standing.version >= version && !standing.isBehind && !standing.isRestarting);
  return await askForStandings().then(
    (members) => members.every(isDone),
    () => false,
  );
}
