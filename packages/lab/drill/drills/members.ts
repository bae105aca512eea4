/** The drills of docs/operate/members.md. */
import { EARLIER_RELEASES } from '../../harness/earlier-release.ts';
import { STORES_OF_VERSION_5 } from '../../harness/stores/load.ts';
import type { Machine } from '../machine.ts';
import { Section } from '../manual.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';

const replacing = () => new Section('members', 'Replace a member');

/** No comparison comes between two members, because it would give the cluster time that the manual does not. */
export const REPLACE_ALL: Drill = {
  async run(site, operator) {
    for (const machine of site.founders) await replace(machine, operator);
  },
};

export const GROW_AND_SHRINK: Drill = {
  async run(site, operator) {
    for (const on of site.machines.slice(site.founders.length)) await add(on, operator);
    await site.verify();
    await removeFounders(site, operator);
  },
};

export async function add(on: Machine, operator: Operator): Promise<void> {
  const onComment = (line: string) =>
    line.includes('start it as above') ? startEmpty(on, operator) : undefined;
  await operator.follow(new Section('members', 'Add members').block('member add'), {
    on,
    as: 'm4',
    onComment,
  });
}

/** In the end the cluster has two members. */
export async function removeFounders(site: Site, operator: Operator): Promise<void> {
  for (const on of site.founders) await remove(on, operator);
}

export async function remove(on: Machine, operator: Operator): Promise<void> {
  on.isExpected = false;
  await operator.follow(new Section('members', 'Remove members').block('member remove'), { on });
  await on.untilStopsItself();
  await on.destroy();
}

export const UPGRADE: Drill = {
  release: EARLIER_RELEASES[3],
  async run(site, operator) {
    const section = new Section('upgrade', 'By hand');
    const [ask, ...steps] = section.block('ln -sfn');
    const [first, ...others] = site.founders;
    const askOldRelease = section.quotes('synod endpoint health --cluster');
    const newSynod = section.quotes('/opt/synod-NEW/bin/synod');
    await operator.follow([askOldRelease, ...steps], { on: first });
    await site.verify();
    // The way back is open while a member runs the old release.
    await operator.follow([ask!, ...steps.slice(0, -1)], { on: first, words: { 'synod-NEW': 'synod-OLD' } });
    await site.verify();
    await operator.follow([askOldRelease, ...steps], { on: first });
    for (const on of others)
      await operator.follow([ask!.replace('synod', newSynod), ...steps], { on, as: 'm1' });
    await site.load.add(STORES_OF_VERSION_5);
  },
};

/** The disk is destroyed as soon as `synod health` allows it. */
export async function replace(on: Machine, operator: Operator): Promise<void> {
  const place = { on, as: 'm3' };
  await operator.follow(replacing().block('--without'), place);
  await on.destroy();
  await operator.follow(replacing().block('member remove'), place);
  await startEmpty(on, operator);
  await untilHealthy(on, operator);
}

/** Starts a member that was added. */
export async function startEmpty(on: Machine, operator: Operator): Promise<void> {
  await operator.follow(replacing().block('systemctl start'), { on });
}

export async function untilHealthy(on: Machine, operator: Operator): Promise<void> {
  await operator.follow(replacing().block('synod health --wait'), { on });
}
