/** The drill of docs/operate/postgres-upgrade.md. `SYNOD_POSTGRES_BIN=OLD:NEW` names the programs of both versions. */
import assert from 'node:assert/strict';
import { readdirSync, readlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { until } from '@synod/network/test/until.ts';
import type { PostgresStatus } from '../../../server/src/capabilities/postgres/proxy/operator-requests.ts';
import { ROWS } from '../../harness/stores/rows.ts';
import type { Machine } from '../machine.ts';
import { Section } from '../manual.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { init, restoreAll } from './managed.ts';

const DIRECTORIES = process.env['SYNOD_POSTGRES_BIN'] ?? '';
/** What the primary logs at the steps before the decision. */
const STEPS = ['Running the checks', 'Stopping the primary', 'Running pg_upgrade', 'Copying the upgraded'];
const PATIENCE = { withinMs: 180_000, everyMs: 50 };

export const POSTGRES_UPGRADE: Drill = {
  lacks: DIRECTORIES.includes(delimiter)
    ? undefined
    : 'SYNOD_POSTGRES_BIN=OLD:NEW, the programs of two major versions',
  runsAlone: true,
  pauseMs: 200,
  configure({ machines }) {
    for (const { settings } of machines) settings['postgres-bin'] = DIRECTORIES;
  },
  init,
  async run(site, operator) {
    const [on] = site.founders;
    const [, backUp = '', upgrade = ''] = new Section('postgres-upgrade', 'Upgrade').block('--check');
    const { major: oldMajor } = await settled(site, operator);
    const withTarget = { on, words: { '/mnt/backups': join(site.plan.directory, 'backups') } };
    const sinceMs = performance.now();
    await operator.follow(
      [
        backUp,
        'cp -a backups backups-before',
        'cp /var/lib/synod/data/cluster.key .',
        'synod postgres backup before.backup',
      ],
      withTarget,
    );
    for (const step of STEPS) {
      const { primary } = await settled(site, operator);
      const running = operator.attempt(`${upgrade} --no-rehearsal`, { on });
      await killAt(site, { primary, step, victim: primary });
      assert.match((await running).stderr, new RegExp(`stays at PostgreSQL ${oldMajor}`));
      await Promise.all([site.load.progress(2), primary.start()]);
    }

    const { primary } = await settled(site, operator);
    const absent = site.founders.find((other) => other !== primary)!;
    const running = operator.attempt(upgrade, { on });
    await killAt(site, { primary, step: 'Stopping the primary', victim: absent });
    await untilToolRuns(primary);
    // However long pg_upgrade takes, everything else is served.
    const tools = processesIn(primary, /upgrade\/\w+\/run$/).filter((id) => signal(id, 'SIGSTOP'));
    await site.load.progress(
      5,
      site.load.writers.filter(({ store }) => store !== ROWS),
    );
    assert.match((await operator.attempt('synod health', { on })).stdout, /PostgreSQL is being upgraded/);
    for (const id of tools) signal(id, 'SIGCONT');
    await until(() => primary.log.includes('has upgraded the database'), PATIENCE);
    await absent.start();
    await primary.kill();
    await primary.start();
    assert.match((await running).stdout, /The upgrade is complete/);
    assert.ok((await settled(site, operator)).major > oldMajor);
    await site.verify();
    await operator.follow([backUp, 'synod backup verify /mnt/backups'], withTarget);

    await operator.follow([`synod postgres restore before.backup --data-dir restored --postgres-bin BOTH`], {
      on,
      words: { BOTH: DIRECTORIES },
    });
    await restoreAll(site, operator, sinceMs, 'backups-before');
    assert.equal((await settled(site, operator)).major, oldMajor);
  },
};

async function settled(site: Site, operator: Operator): Promise<{ primary: Machine; major: number }> {
  const line = 'synod health --wait >&2; synod postgres status --json';
  const { primary, members }: PostgresStatus = JSON.parse(
    await operator.follow([line], { on: site.founders[0] }),
  );
  assert.equal(new Set(members.map(({ version }) => version)).size, 1);
  return {
    primary: site.founders.find(({ name }) => name === primary)!,
    major: Number.parseInt(members[0]!.version!, 10),
  };
}

/** PG7: no process may stay in the victim's directory. */
async function killAt(
  site: Site,
  { primary, step, victim }: { primary: Machine; step: string; victim: Machine },
): Promise<void> {
  const from = primary.log.length;
  await until(step, () => primary.log.includes(step, from), PATIENCE);
  if (step.startsWith('Running')) await untilToolRuns(victim);
  await victim.kill();
  site.plan.say(`killed ${victim.name} at "${step}"`);
  await until('its processes have ended', () => processesIn(victim, /postgres/).length === 0, PATIENCE);
}

function untilToolRuns(machine: Machine): Promise<true> {
  return until(
    'pg_upgrade runs a server',
    () => processesIn(machine, /upgrade\/.*data$/).length > 0,
    PATIENCE,
  );
}

/** By their working directory. */
function processesIn({ dataDir }: Machine, place: RegExp): number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((id) => {
      try {
        const path = readlinkSync(`/proc/${id}/cwd`);
        return path.startsWith(dataDir) && place.test(path);
      } catch {
        // It is no process, or has just ended.
        return false;
      }
    });
}

/** False: the process has ended. */
function signal(id: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(id, name);
  } catch {
    return false;
  }
}
