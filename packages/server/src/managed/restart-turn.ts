/** Decides whether a member may restart now, so that new settings reach one member at a time (MC5). */

import { majoritySize } from '@synod/consensus';
import { isPlainLearner } from '@synod/coordination';
import type { Host } from '../host/host.ts';
import { failuresBesideDisks, failuresIn, standingsOf } from './standings.ts';

/** With fewer voters, every restart is a pause. */
const VOTERS_WITH_SPARE = 3;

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
