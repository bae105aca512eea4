/** Decides whether a member may restart now, so that new settings and releases reach one member at a time (MC5). */

import { majoritySize } from '@synod/consensus';
import { isPlainLearner } from '../../state/values.ts';
import type { MemberControl } from '../member-control.ts';
import type { ControlPorts } from '../ports.ts';
import { type StandingMember, standingsOf } from './standings.ts';

/** With fewer voters, every restart is a pause. */
const VOTERS_WITH_SPARE = 3;
/** Observers take turns by the clock, so that they need not ask each other. More than OBSERVER_TURNS_MAX share turns. */
const OBSERVER_TURN_MS = 5_000;
const OBSERVER_TURNS_MAX = 30;

/** For the settings of this version. */
export async function isTurnToRestart(control: MemberControl, version: number): Promise<boolean> {
  const members = await standingsOf(control.ports);
  // The settings may just have been taken back.
  if (members.some(({ standing }) => (standing?.version ?? 0) > version)) return false;
  // Settings go no further once they have failed at a member that agreed to them.
  if (members.some(({ standing }) => standing?.failure !== undefined && !standing.wasAway)) return false;
  return await isTurn(control, members);
}

/** The member must report `isRestarting` before it asks for the standings. Then at least one of two that ask at once sees the other. */
export async function isTurn(
  { ports, departures }: MemberControl,
  members: readonly StandingMember[],
): Promise<boolean> {
  const self = ports.cluster.service.memberId;
  if (members.some((one) => one.id !== self && !isPlainLearner(one) && one.standing?.isRestarting))
    return false;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const others = voters.filter(({ id, standing }) => id !== self && standing !== undefined);
  if (voters.length < VOTERS_WITH_SPARE) return others.length >= voters.length - 1;
  if (others.length < majoritySize(voters.length)) return false;
  // A member that gives no standing may be about to restart too, also if it still reports.
  const mayRestart = await departures.mayRestart(
    members.flatMap(({ id, standing }) => (id === self || standing === undefined ? id : [])),
  );
  // The questions may take seconds, in which a voter that they count on may be removed.
  return mayRestart && voters.every(({ id }) => ports.cluster.machine.directory.member(id) !== undefined);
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
