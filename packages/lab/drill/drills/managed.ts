/** The drills of docs/operate/cluster.md that found a cluster, and lose or add machines. */

import { copyFileSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseEnv } from 'node:util';
import { until } from '@synod/network/test/until.ts';
import type { Access } from '../../harness/everything-on.ts';
import { STORES, STORES_OF_VERSION_5 } from '../../harness/stores/load.ts';
import { DEAD_LETTERS } from '../../harness/stores/messages.ts';
import type { Machine } from '../machine.ts';
import { Section } from '../manual.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import { loseTwo } from './disasters.ts';
import type { Drill } from './drill.ts';
import { removeFounders } from './members.ts';
import { LOSE_SITE, loseAhead } from './sites.ts';

export const ALL_STORES = [...STORES, ...STORES_OF_VERSION_5];
/** The founder's `admin.env` as it was at first, in the drill's directory. The load never gets another. */
const FIRST_ADMIN_FILE = 'first-admin.env';

const founding = () => new Section('cluster', 'Create a cluster');
const replacing = () => new Section('cluster', 'Replace a member');

export const MANAGED_REPLACE: Drill = {
  init,
  async run(site, operator) {
    for (const on of site.founders) await replaceManaged(on, operator);
  },
};

export async function replaceManaged(on: Machine, operator: Operator): Promise<void> {
  await operator.follow([replacing().quotes('synod health --without m3 --wait')], { on, as: 'm3' });
  await on.destroy();
  await joinEmpty(on, operator);
}

export const MANAGED_RESIZE: Drill = {
  init,
  async run(site, operator) {
    for (const on of site.machines.slice(site.founders.length)) await joinEmpty(on, operator);
    await site.verify();
    await removeFounders(site, operator);
  },
};

export const MANAGED_UPGRADE: Drill = {
  release: 'c667c1f9',
  init,
  async run(site, operator) {
    const steps = new Section('upgrade', 'By hand').block('ln -sfn');
    for (const on of site.founders) {
      await operator.follow(steps, { on, as: 'm1' });
      // Members of both releases take turns to restart.
      if (on === site.founders[0])
        await operator.follow(new Section('cluster', 'Settings').block('config set').slice(0, 1), { on });
      await site.verify();
    }
  },
};

export const MANAGED_LOSE_TWO: Drill = {
  init,
  async run(site, operator) {
    await loseTwo(site, operator, { isSurvivorBehind: true });
    await site.work();
    for (const on of site.founders.slice(1)) await joinEmpty(on, operator);
  },
};

export const MANAGED_LOSE_ALL: Drill = {
  init,
  async run(site, operator) {
    const sinceMs = await scheduleBackup(site, operator);
    await site.work();
    await restoreAll(site, operator, sinceMs, 'backups');
  },
};

export const MANAGED_LOSE_SITE: Drill = {
  ...LOSE_SITE,
  init,
  async run(site, operator) {
    const [on] = site.founders;
    await loseAhead(on, site);
    await joinEmpty(on, operator);
    // In this layout `health --without` never agrees to a restart at a site.
    await operator.follow(new Section('cluster', 'Settings').block('config set').slice(1, 2), { on });
  },
};

export function backupWords({ plan }: Site, name: string): Record<string, string> {
  return { '/mnt/backups': join(plan.directory, name), '/mnt/safe': plan.directory };
}

/** Resolves to a moment that the first backup covers. */
async function scheduleBackup(site: Site, operator: Operator): Promise<number> {
  const [on] = site.founders;
  const words = backupWords(site, 'backups');
  const sinceMs = performance.now();
  await operator.follow(new Section('cluster', 'Back up').block('backup-target'), { on, words });
  const isBackedUp = async () =>
    (await operator.attempt('synod backup verify /mnt/backups', { on, words })).code === 0;
  await until('the schedule has made a backup', isBackedUp, { withinMs: 120_000, everyMs: 3_000 });
  return sinceMs;
}

/** Loses all machines, and restores the backups in this directory of the drill. */
export async function restoreAll(
  site: Site,
  operator: Operator,
  sinceMs: number,
  name: string,
): Promise<void> {
  const { founders } = site;
  const [on] = founders;
  const words = backupWords(site, name);
  await Promise.all(founders.map((machine) => machine.destroy()));
  await site.load.stop();

  await operator.follow(new Section('cluster', 'Restore').block('--restore'), { on, words });
  await joinFounder(site, operator);
  await operator.follow([`. ./${FIRST_ADMIN_FILE}; synod health --wait`], { on });
  await site.compare(on, (store) => ({ sinceMs, isEndOfLog: store !== DEAD_LETTERS }));
}

/** Founds the cluster, and starts the load. `words` change the line of `synod init`. */
export async function init(
  site: Site,
  operator: Operator,
  { words = {}, stores = ALL_STORES } = {},
): Promise<void> {
  const [on] = site.founders;
  const { directory, consensus } = site.plan;
  // The default reserve is larger than a drill's small disks.
  const flags = { init: 'init --files-reserve-bytes=0' };
  on.settings['consensus'] = consensus;
  await operator.follow(founding().block('synod init').slice(0, 1), { on, words: { ...flags, ...words } });
  await joinFounder(site, operator);
  const copy = join(directory, FIRST_ADMIN_FILE);
  copyFileSync(on.adminFile, copy);
  site.access = accessIn(copy);
  await site.startLoad(stores);
}

/** What a credentials file gives. */
export function accessIn(file: string): Access {
  const variables = parseEnv(readFileSync(file, 'utf8'));
  const user = variables['SYNOD_USER']!;
  return {
    directory: dirname(file),
    ...(user !== 'root' && { user }),
    password: variables['SYNOD_PASSWORD']!,
    postgresPassword: variables['PGPASSWORD']!,
    accessKey: { id: variables['AWS_ACCESS_KEY_ID']!, secret: variables['AWS_SECRET_ACCESS_KEY']! },
    tls: { ca: file },
  };
}

/** The others join at the same time, with the token that `synod init` has printed. */
async function joinFounder({ founders: [first, ...others] }: Site, operator: Operator): Promise<void> {
  const words = tokenIn(first.log);
  await Promise.all(
    others.map((on) => operator.follow(founding().block('synod join').slice(1), { on, words })),
  );
  await operator.follow(founding().block('admin.env'), { on: first });
}

/** @param issuer the member that makes the token. Default: any. */
export async function joinEmpty(on: Machine, operator: Operator, issuer = on): Promise<void> {
  // The cluster tells it the protocol.
  delete on.settings['consensus'];
  const [forVoter, forObserver] = new Section('cluster', 'Tokens').block('token create');
  const said = await operator.follow([on.isObserver ? forObserver! : forVoter!], { on: issuer });
  await operator.follow(replacing().block('synod join'), { on, as: 'm3', words: tokenIn(said) });
}

export function tokenIn(text: string): { TOKEN: string } {
  const token = /synod1\.\S+/.exec(text)?.[0];
  if (token === undefined) throw new Error(`no token was printed:\n${text}`);
  return { TOKEN: token };
}
