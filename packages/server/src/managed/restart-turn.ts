/** Decides whether a member may restart now, so that new settings reach one member at a time (MC5). */

import { majoritySize } from '@synod/consensus';
import { isPlainLearner } from '@synod/coordination';
import type { Host } from '../host/host.ts';
import { QUESTION_TIMEOUT_MS } from './limits.ts';
import {
  failuresBesideDisks,
  failuresIn,
  MANAGED_QUESTION,
  type StandingMember,
  standingsOf,
} from './standings.ts';

/** With fewer voters, every restart is a pause. */
const VOTERS_WITH_SPARE = 3;
/** Observers take turns by the clock, so that they need not ask each other. More than OBSERVER_TURNS_MAX share turns. */
const OBSERVER_TURN_MS = 5_000;
const OBSERVER_TURNS_MAX = 30;

/** The member must report `isRestarting` before it asks. Then at least one of two that ask at once sees the other. */
export async function isTurnToRestart(host: Host): Promise<boolean> {
  const self = host.service.memberId;
  const members = await standingsOf(host);
  if (members.some((one) => one.id !== self && !isPlainLearner(one) && one.standing?.isRestarting))
    return false;
  // Settings that have failed at one member go no further.
  if (members.some(({ standing }) => standing?.failure !== undefined)) return false;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const others = voters.filter(({ id, standing }) => id !== self && standing !== undefined);
  if (voters.length < VOTERS_WITH_SPARE) return others.length >= voters.length - 1;
  if (others.length < majoritySize(voters.length)) return false;
  const without = await host.health.judge([self]);
  if (without.isOk) return true;
  const now = await host.health.judge([]);
  // In a layout that needs every disk, no wait would spare the uploads.
  if (now.caveats !== undefined && failuresBesideDisks(without).length === 0) return true;
  // The new settings may be the cure for what fails already. Then it is enough that no group loses its majority.
  const { name } = host.config;
  return (
    failuresIn(now).length > 0 &&
    !now.groups.some(
      ({ voting, voterCount }) => voting.includes(name) && voting.length === majoritySize(voterCount),
    )
  );
}

/** An observer takes settings only after all members that run have taken them. */
export async function isObserversTurn(
  { observers, service, health }: Host,
  version: number,
): Promise<boolean> {
  const ids = observers.roster
    .list()
    .map(({ id }) => id)
    .sort();
  const turns = Math.min(ids.length, OBSERVER_TURNS_MAX);
  const intoTurn = ((Date.now() / OBSERVER_TURN_MS) % turns) - (ids.indexOf(service.memberId) % turns);
  // The second half of a turn is left for the restart. Without a leader it could not start again.
  if (!(intoTurn >= 0 && intoTurn < 0.5 && service.hasLeader)) return false;
  const isDone = ({ standing }: StandingMember): boolean =>
    standing === undefined || (standing.version >= version && !standing.isBehind && !standing.isRestarting);
  return await health.uplink
    .ask<StandingMember[]>(MANAGED_QUESTION.standings, {}, 2 * QUESTION_TIMEOUT_MS)
    .then(
      (members) => members.every(isDone),
      () => false,
    );
}
