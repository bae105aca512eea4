/** The drills of docs/operate/recovery.md and backup.md. */
import { join } from 'node:path';
import { PUBLISHES, UPLOAD_EVENTS } from '../../harness/stores/fan-out.ts';
import type { AllowedLoss } from '../../harness/stores/ledger.ts';
import { DEAD_LETTERS } from '../../harness/stores/messages.ts';
import type { Store } from '../../harness/stores/store.ts';
import { Section } from '../manual.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { startEmpty, untilHealthy } from './members.ts';

const recovering = () => new Section('recovery', 'Recover');

export const LOSE_TWO: Drill = {
  async run(site, operator) {
    await loseTwo(site, operator, { isSurvivorBehind: false });
    await growBack(site, operator);
  },
};

/** The survivor was down while the others went on, so it lacks acknowledged writes in every group. */
export const LOSE_TWO_AHEAD: Drill = {
  async run(site, operator) {
    await loseTwo(site, operator, { isSurvivorBehind: true });
    await growBack(site, operator);
  },
};

export const LOSE_ALL: Drill = {
  async run(site, operator) {
    const { founders, plan } = site;
    const words = { '/mnt/backups': join(plan.directory, 'backups') };
    const commands = new Section('backup', 'Backup and restore').block('backup create');
    // The last one is the short form of a restore.
    const backUp = () => operator.follow(commands.slice(0, -1), { on: founders[0], words });
    // The second backup builds on the first.
    await backUp();
    await site.work();
    const sinceMs = performance.now();
    await backUp();
    await site.work();
    await Promise.all(founders.map((machine) => machine.destroy()));
    await site.load.stop();

    for (const on of founders)
      await operator.follow(new Section('backup', 'Restore').block('backup restore'), {
        on,
        as: 'm1',
        words: { ...words, './m1': on.dataDir, '--name': `--consensus ${plan.consensus} --name` },
      });
    await Promise.all(founders.map((machine) => machine.start()));
    await untilHealthy(founders[0], operator);
    await site.compare(founders[0], (store) => ({ sinceMs, isEndOfLog: store !== DEAD_LETTERS }));
  },
};

export async function loseTwo(
  site: Site,
  operator: Operator,
  { isSurvivorBehind }: { isSurvivorBehind: boolean },
): Promise<void> {
  const [on, ...lost] = site.founders;
  // After these steps the survivor is known to have everything.
  await site.load.stop();
  await untilHealthy(on, operator);
  await site.compare(on);
  const sinceMs = performance.now();
  await site.work();
  if (isSurvivorBehind) await on.kill().then(() => site.work());
  await Promise.all(lost.map((machine) => machine.destroy()));
  await site.load.stop();
  if (isSurvivorBehind) await on.start('no leader for');

  const said = await operator.follow(recovering().block('recover --yes'), { on });
  const groups = [...said.matchAll(/^- acknowledged writes to (?:the )?group (\S+)/gm)].map(
    ([, name]) => name!,
  );
  const { stdout } = await operator.attempt(
    `${new Section('recovery', 'What may be lost').quotes('synod files health')} -w json`,
    { on },
  );
  const { unreadable } = JSON.parse(stdout) as { unreadable: string[] };
  const loss = {
    sinceMs,
    isReported: (name: string) => unreadable.some((path) => path.endsWith(`/${name}`)),
  };
  const lossOf = (store: Store): AllowedLoss | undefined => {
    if (!groups.some((group) => store.groups.test(group))) return undefined;
    const spansGroups = [DEAD_LETTERS, PUBLISHES, UPLOAD_EVENTS].includes(store);
    return spansGroups ? { sinceMs, mayDouble: true, mayBePartial: true } : { ...loss, isEndOfLog: true };
  };
  await site.compare(on, lossOf);
}

async function growBack(site: Site, operator: Operator): Promise<void> {
  await site.work();
  for (const machine of site.founders.slice(1)) {
    await operator.follow(recovering().block('member add'), { on: machine, as: 'm2' });
    await startEmpty(machine, operator);
    await untilHealthy(machine, operator);
  }
}
