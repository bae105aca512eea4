/** The drills of docs/operate/upgrade.md. */
import assert from 'node:assert/strict';
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { EARLIER_RELEASES } from '../../harness/earlier-release.ts';
import { ROOT, SYNOD_JS } from '../../harness/paths.ts';
import { spawnProgram } from '../../harness/program-process.ts';
import { KEYS } from '../../harness/stores/keys.ts';
import type { Store } from '../../harness/stores/store.ts';
import type { Machine } from '../machine.ts';
import { Section } from '../manual.ts';
import type { Operator, Place } from '../operator.ts';
import type { Site } from '../site.ts';
import { UNIT_DIRECTORY } from '../systemd.ts';
import type { Drill } from './drill.ts';
import { ALL_STORES, backupWords, init, joinEmpty, replaceManaged, restoreAll, tokenIn } from './managed.ts';
import { untilHealthy } from './members.ts';
import { addNamespaces, checkRetries } from './scale.ts';

const OLD_VERSION = 11;
const PROGRAM = relative(ROOT, SYNOD_JS);
const BACKUPS = 'backups';
const CANNOT_START = 'this release cannot start';
const LOOK_MS = 20;

const applying = () => new Section('upgrade', 'Upgrade').block('upgrade apply');
const backingUp = () => new Section('backup', 'Backup and restore').block('backup create');
const goingBack = () => new Section('upgrade', 'Go back').block('upgrade rollback');

export const WAY_BACK: Drill = {
  release: EARLIER_RELEASES[OLD_VERSION],
  pauseMs: 150,
  runsAlone: true,
  init: initWithEverything,
  async run(site, operator) {
    const [on, , replaced] = site.founders;
    await switchAll(site, operator, 'NEW');
    await replaceManaged(replaced, operator);
    await underSystemd(replaced, operator);
    await untilHealthy(replaced, operator);
    const sinceMs = await tryRelease(site, operator);
    await switchAll(site, operator, 'OLD', replaced);
    await site.verify();

    await switchAll(site, operator, 'NEW');
    await operator.follow(new Section('upgrade', 'Finish').block('upgrade finish'), { on });
    await checkRefusals(site, operator);
    await site.verify();
    await restoreWithOld(site, operator, sinceMs);
  },
};

export const WAY_BACK_SHORT: Drill = {
  ...WAY_BACK,
  async run(site, operator) {
    await switchAll(site, operator, 'NEW');
    await tryRelease(site, operator);
    await switchAll(site, operator, 'OLD');
    await verifyWithOld(site, operator);
  },
};

export const BAD_RELEASE: Drill = {
  release: EARLIER_RELEASES[OLD_VERSION],
  async init(site, operator) {
    await init(site, operator, { stores: [] });
    await Promise.all(site.founders.map((on) => underSystemd(on, operator)));
    await untilHealthy(site.founders[0], operator);
    await site.startLoad(ALL_STORES);
  },
  async run(site, operator) {
    // systemd starts the member again after the exit code 1, and not after 2.
    for (const [at, on] of site.founders.entries()) installBadRelease(on, 1 + (at % 2));
    await oneAtATime(site, async (on) => {
      const { code, stdout, stderr } = await operator.attempt(applying()[0]!, withUnits(on));
      assert.equal(code, 1, `${on.name}: ${stderr}${stdout}`);
      assert.match(stderr, new RegExp(CANNOT_START));
      checkRelease(on, 'OLD');
    });
    await site.work();
    await site.load.stop();
    checkRetries(site);
  },
};

/** Three members, an observer, an agent and namespaces. The load goes through each. */
async function initWithEverything(site: Site, operator: Operator): Promise<void> {
  await init(site, operator, { stores: [] });
  const [observer, application] = site.machines.slice(site.founders.length) as [Machine, Machine];
  observer.isObserver = true;
  await Promise.all([joinEmpty(observer, operator), joinAgent(application, operator)]);
  await Promise.all(site.running.map((on) => underSystemd(on, operator)));
  await underSystemd(application, operator, 'synod-agent');
  await untilHealthy(site.founders[0], operator);
  await site.load.add([
    ...ALL_STORES,
    keysThrough('observer', observer.addresses.client),
    keysThrough('agent', 'localhost:2379'),
  ]);
  await addNamespaces(site, operator);
}

function keysThrough(role: string, client: string): Store {
  return {
    ...KEYS,
    name: `keys of an ${role}`,
    open: (at, access) => KEYS.open({ ...at, client }, access, role),
  };
}

/** The agent runs only until it has joined. */
async function joinAgent(on: Machine, operator: Operator): Promise<void> {
  const { TOKEN } = tokenIn(await operator.follow(['synod token create --role agent'], { on }));
  const agent = spawnProgram('the agent', `${on.root}.log`, [
    ...[process.execPath, on.path('/usr/local/bin/synod'), 'agent', TOKEN],
    ...[`--name=${on.name}`, `--address=${on.host}`, `--data-dir=${on.dataDir}`],
  ]);
  await agent.untilLogged('the agent is ready');
  await agent.stop();
}

async function underSystemd(on: Machine, operator: Operator, unit = 'synod'): Promise<void> {
  await on.leaveToSystemd(unit);
  const install = `install --unit-dir ${on.path(UNIT_DIRECTORY)} --data-dir ${on.dataDir}`;
  await operator.follow(new Section('cluster', 'Run under systemd').block('service install'), {
    on,
    words: { install, '--now synod': `--now ${unit}` },
  });
}

/** The command gets no credentials, because it must find them itself. */
function withUnits(on: Machine, rollbackFlags = ''): Place {
  const flag = `--unit-dir ${on.path(UNIT_DIRECTORY)}`;
  const synod = 'env -i PATH="$PATH" synod';
  return { on, words: { synod, apply: `apply ${flag}`, rollback: `rollback ${flag}${rollbackFlags}` } };
}

function programOf(on: Machine, release: string): string {
  return on.path(`/opt/synod-${release}/${PROGRAM}`);
}

function checkRelease(on: Machine, release: string): void {
  const { subState, program } = on.unit!;
  assert.equal(subState, 'running', `the unit of ${on.name}`);
  assert.equal(realpathSync(program), realpathSync(programOf(on, release)), `the program of ${on.name}`);
}

/** `fresh` has never run the old release. */
async function switchAll(site: Site, operator: Operator, to: 'OLD' | 'NEW', fresh?: Machine): Promise<void> {
  await oneAtATime(site, async (on) => {
    on.useRelease('NEW');
    const place = withUnits(on, on === fresh ? ` --to ${programOf(on, 'OLD')}` : '');
    await operator.follow(to === 'NEW' ? applying() : goingBack(), place);
    checkRelease(on, to);
    on.useRelease(to);
  });
}

/** Runs `restart` on all machines at once. The members must take turns. */
async function oneAtATime(site: Site, restart: (on: Machine) => Promise<void>): Promise<void> {
  const outages = new Set<string>();
  const looking = setInterval(() => {
    const down = site.founders.filter(({ unit }) => unit!.subState !== 'running');
    if (down.length > 0) outages.add(down.map(({ name }) => name).join(' and '));
  }, LOOK_MS);
  await Promise.all(site.machines.filter(({ unit }) => unit !== undefined).map(restart));
  clearInterval(looking);
  assert.deepEqual([...outages].sort(), ['m1', 'm2', 'm3'], 'each member must restart alone');
}

/** Writes, compacts and takes a backup in the trial period. Resolves to a moment that the backup covers. */
async function tryRelease(site: Site, operator: Operator): Promise<number> {
  const place = { on: site.founders[0], words: backupWords(site, BACKUPS) };
  await site.work();
  await operator.follow([new Section('load', 'History').quotes('synod compaction now')], place);
  const sinceMs = performance.now();
  await operator.follow(backingUp().slice(0, 1), place);
  await operator.follow(new Section('cluster', 'Back up').block('cluster.key').slice(1), place);
  await site.work();
  assert.deepEqual(await statusAt(place.on, operator), { clusterVersion: OLD_VERSION, hasWayBack: true });
  return sinceMs;
}

async function statusAt(on: Machine, operator: Operator) {
  const said = await operator.follow(['synod upgrade status -w json'], { on });
  const { clusterVersion, hasWayBack } = JSON.parse(said);
  return { clusterVersion, hasWayBack };
}

/** After `finish`. */
async function checkRefusals({ founders: [on] }: Site, operator: Operator): Promise<void> {
  const { clusterVersion, hasWayBack } = await statusAt(on, operator);
  assert.ok(clusterVersion > OLD_VERSION && !hasWayBack, 'the cluster version must have risen');
  const { code, stderr } = await operator.attempt(goingBack()[0]!, withUnits(on));
  assert.equal(code, 1);
  assert.match(stderr, new RegExp(`version.* ${clusterVersion}\\b`));
  checkRelease(on, 'NEW');

  await on.unit!.stop();
  const old = await operator.attempt(`/opt/synod-OLD/${PROGRAM} join --data-dir /var/lib/synod/data`, { on });
  assert.match(old.stderr, new RegExp(`version ${clusterVersion}\\b`));
  await operator.follow(['systemctl enable --now synod'], { on });
}

async function verifyWithOld(site: Site, operator: Operator): Promise<void> {
  const place = { on: site.founders[0], words: backupWords(site, BACKUPS) };
  await operator.follow(backingUp().slice(1, -1), place);
}

async function restoreWithOld(site: Site, operator: Operator, sinceMs: number): Promise<void> {
  for (const on of site.machines) on.useRelease('OLD');
  await verifyWithOld(site, operator);
  await restoreAll(site, operator, sinceMs, BACKUPS);
}

/** Its commands are those of this release, but its member ends at the start. */
function installBadRelease(on: Machine, exitCode: number): void {
  const program = programOf(on, 'BAD');
  mkdirSync(dirname(program), { recursive: true });
  writeFileSync(on.path('/opt/synod-BAD/package.json'), '{ "type": "module" }');
  const source = `#!/usr/bin/env node
if (process.argv[2] === 'join') {
  console.error('${CANNOT_START}');
  process.exit(${exitCode});
}
await import(${JSON.stringify(SYNOD_JS)});`;
  writeFileSync(program, source, { mode: 0o755 });
  on.useRelease('BAD');
  on.unit!.excuse = CANNOT_START;
}
