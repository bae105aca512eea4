/** The work of the keeper whose member leads the group. It does no harm if a former leader still does it. */
import { nextCopySteps } from './copy-plans.ts';
import type { StoreView } from './disk-watch.ts';
import type { KeeperLife } from './keeper-life.ts';
import type { ClusterRoster } from './keeper-ports.ts';

/** @returns whether there is more to do */
export async function planCopies({ ports, watch }: KeeperLife): Promise<boolean> {
  if (!(await ports.isLeader())) return false;
  const steps = nextCopySteps(await watch.refresh(), 2 * ports.tuning.blobBytes);
  for (const { kind, placement, disk, limit } of steps)
    await ports.state.change(kind, { disk, blobs: await ports.state.peek('placed', { placement, limit }) });
  return steps.some(({ placement, limit }) => placement.blobs > limit);
}

/** Takes the disks of removed members out of service, and lets them go when they hold nothing. */
export async function followRoster({ ports, watch }: KeeperLife): Promise<void> {
  const { view } = watch;
  if (!(await ports.isLeader()) || !isBehind(view, await ports.roster(false))) return;
  // This list is newer than the view. So a member that it lacks was removed, and has not just been added.
  const { members, voters } = await ports.roster(true);
  const removed = view.disks.map(({ member }) => member).filter((member) => !members.includes(member));
  await ports.state.change('roster', { voters, removed });
}

/** @returns whether there is more to do */
export async function sweepExpired({ ports }: KeeperLife): Promise<boolean> {
  if (!(await ports.isLeader()) || !(await ports.state.peek('isSweepDue', {}))) return false;
  await ports.state.change('sweep', {});
  return true;
}

function isBehind({ disks, placements, voters }: StoreView, roster: ClusterRoster): boolean {
  const isEmpty = (disk: number) =>
    !placements.some(({ have, join }) => have.includes(disk) || join.includes(disk));
  return (
    voters !== roster.voters ||
    disks.some(
      ({ member, status, number }) =>
        !roster.members.includes(member) && (status === 'in' || isEmpty(number)),
    )
  );
}
