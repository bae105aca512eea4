/** The steps of the chart's drill that need the image's PostgreSQL and its tools. See docs/internals/drill.md. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import { faultOf } from '../../../server/src/capabilities/postgres/server/builds.ts';
import { nameOf, PATIENCE, type Release } from './release.ts';
import type { RunningPod } from './running-pod.ts';

const WORDS = `create table words (word text collate "en-x-icu" primary key);
  insert into words select md5(n::text) from generate_series(1, 1000) n`;
const NOT_IN_PLAIN_DEBIAN = `set timezone = 'Asia/Calcutta'; create extension pgcrypto; select encrypt('a', 'key', 'bf')`;
/** From CHANGELOG.md. */
const DROP_COLUMN_OPTION = `update pg_attribute set attoptions = nullif(array(select o from unnest(attoptions) o where o not like 'pg_attver=%'), '{}')
  where attoptions::text like '%pg_attver=%'`;
const STALE_COLLATION = /lacks version .*en-x-icu/;

/** Both builds have PostgreSQL 19, but other C libraries, ICUs and features. */
export async function leaveNpmBuild(release: Release): Promise<void> {
  await sql(release, WORDS);
  await withoutRebuild(release, () => release.roll({ image: { tag: 'next' } }));
  const warns = async () => STALE_COLLATION.test(await release.exec(release.pods[0]!, 'synod health --wait'));
  await until('health warns of ICU', warns, PATIENCE);
  await sql(release, 'reindex database');
  await sql(release, 'alter collation "en-x-icu" refresh version');
  await until('the warning ends', async () => !(await warns()), PATIENCE);
  await sql(release, DROP_COLUMN_OPTION);
  await sql(release, NOT_IN_PLAIN_DEBIAN);
  await sql(release, "select pg_import_system_collations('pg_catalog')");
  await sql(release, 'create table texts (body text compression lz4 collate "de_DE.utf8")');
}

/** By Kubernetes' default policy, each mount opens all files to the pod's group. */
export function changeModes(release: Release): Promise<void> {
  const podSecurityContext = { ...release.podSecurityContext, fsGroupChangePolicy: 'Always' };
  return withoutRebuild(release, () => release.roll({ podSecurityContext }));
}

/** As docs/operate/undo-postgres.md says. */
export async function undoDrop(release: Release): Promise<void> {
  const [pod] = release.pods as [RunningPod];
  await sleep(1_000);
  const before = new Date().toISOString();
  await sleep(1_000);
  await sql(release, 'drop table words');
  const script = 'echo $$ >/tmp/undo.pid; exec synod undo postgres --at "$0" --write-out=json';
  const undo = spawn(`${pod.files}.exec`, ['sh', '-c', script, before], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(undo, 'exit');
  let printed = '';
  undo.stdout.on('data', (text) => (printed += text));
  await until('the copy opens', () => printed.includes('}') || undo.exitCode !== null, PATIENCE);
  const copyBack = JSON.parse(printed).copyBack.replace('TABLE', 'words');
  await release.exec(pod, ['sh', '-c', `. "$SYNOD_CREDENTIALS"; ${copyBack}`]);
  await release.exec(pod, ['sh', '-c', 'kill -INT $(cat /tmp/undo.pid)']);
  await ended;
  assert.equal(await release.exec(pod, 'find /tmp -name synod-undo-*'), '');
  assert.equal(await sql(release, 'select count(*) from words'), '1000');
}

/** A killed PostgreSQL leaves its children to process 1. */
export async function killPostgres(release: Release): Promise<void> {
  const pod = release.pods.at(-1)!;
  const lock = '/var/lib/synod/data/groups/postgres/server/data/postmaster.pid';
  const children = await release.exec(pod, [
    'sh',
    '-c',
    `read id <${lock}; cat /proc/$id/task/$id/children; kill -KILL $id`,
  ]);
  assert.match(children, /\d/);
  const isReaped = async () => {
    const ids = (await release.exec(pod, 'ls /proc')).split('\n');
    return !children.match(/\d+/g)!.some((id) => ids.includes(id));
  };
  await until('the orphans are reaped', isReaped, { withinMs: 30_000, everyMs: 500 });
  await release.settle(release.pods.length);
}

/** As docs/operate/image.md says. No version follows 19 yet, so this needs a new cluster. */
export async function upgradeMajor(release: Release): Promise<void> {
  await release.uninstall();
  await release.kubectl('delete secret synod-key');
  await release.helm('install', { restore: {}, backups: {} });
  await release.settle(3);
  await release.startLoad();
  await release.work();
  assert.match(await sql(release, 'show server_version'), /^18\./);
  await sql(release, WORDS);
  await undoDrop(release);
  const checked = await release.exec(release.pods[0]!, 'synod postgres upgrade --check');
  await release.exec(release.pods[0]!, 'synod postgres upgrade');
  await release.settle(3);
  const version = await sql(release, 'show server_version');
  assert.match(version, /^19/);
  assert.equal(checked.includes('can return deleted rows'), faultOf(version) !== undefined);
}

/** Resolves to the first row, which psql prints below a heading. */
async function sql(release: Release, statement: string): Promise<string> {
  const printed = await release.exec(release.pods[0]!, ['synod', 'postgres', 'psql', '-c', statement]);
  return printed.split('\n')[2]?.trim() ?? '';
}

/** A rebuild removes the directory, with a file that PostgreSQL ignores and copies leave out. */
async function withoutRebuild(release: Release, change: () => Promise<void>): Promise<void> {
  const mark = '/var/lib/synod/data/groups/postgres/server/data/pgsql_tmp_drill';
  for (const pod of release.pods) await release.exec(pod, `touch ${mark}`);
  await change();
  for (const pod of release.pods)
    await release
      .exec(pod, `rm ${mark}`)
      .catch(() => assert.fail(`${nameOf(pod)} has rebuilt PostgreSQL's files`));
}
