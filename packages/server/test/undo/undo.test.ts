/** `synod undo` and the dashboard's undo, against a member in this process. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { OPCODE } from '../../src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../src/capabilities/zookeeper/records/records.ts';
import { runClientCommand } from '../../src/cli/run-client-command.ts';
import { endpointOf } from '../backup/test-backups.ts';
import { DoorClient } from '../capabilities/files/door-client.ts';
import { SETTINGS as FILES, untilOutcome } from '../capabilities/files/served-doors.ts';
import { TEST_SETTINGS } from '../capabilities/zookeeper/served-cluster.ts';
import { RecordedTerminal, run } from '../cli/client/recorded-terminal.ts';
import { inSession } from '../contract/capability-clients.ts';
import { DashboardClient, SETTINGS } from '../dashboard/dashboard-client.ts';
import { TestCluster } from '../member/test-cluster.ts';
import {
  assertRefused,
  createNamespace,
  enableAuth,
  portAt,
  through,
} from '../namespaces/test-namespaces.ts';

const cluster = await TestCluster.started(
  { after },
  { size: 1, files: FILES, zookeeper: TEST_SETTINGS, dashboard: SETTINGS },
);
const member = cluster.members[0]!;
const page = new DashboardClient(member);
const synod = page.synod.bind(page);
const s3 = new DoorClient(member.running!.protocolPorts['s3']![0]!);
await untilOutcome(s3, 'GET /', '200');
const target = mkdtempSync(join(tmpdir(), 'synod-undo-test-'));
after(() => rmSync(target, { recursive: true }));

const wordsOf = (line: string): string[] => [...line.split(' '), endpointOf(member)];
const refused = (line: string, reason: RegExp) => assertRefused(reason, ...wordsOf(line));
const keys = async (prefix: string) => (await synod(`get --prefix ${prefix}`)).trim().replaceAll('\n', ' ');
const revision = async () => JSON.parse(await synod('get x -w json')).header.revision;
const wayBack = (output: string): string => `${/undo: synod (.*) --endpoints/.exec(output)![1]} --yes`;

/** A time at which the history has the present data. */
function markedTime(subject: string): Promise<string> {
  return until('the present is marked', async () => {
    const time = new Date().toISOString();
    const { stdout } = await run(wordsOf(`undo ${subject} --at ${time} --dry-run`));
    return stdout.includes(' 0 to create, 0 to change, 0 to delete.\nNothing') && time;
  });
}

/** Says yes after another client has written, and expects that this name is left. */
async function race(line: string, name: string, write: () => Promise<unknown>): Promise<void> {
  async function* answer() {
    await write();
    yield Buffer.from('y\n');
  }
  const terminal = new RecordedTerminal();
  Object.assign(terminal, { isInteractive: true, stdin: answer() });
  assert.equal(await runClientCommand(wordsOf(line), {}, terminal), 1);
  assert.deepEqual(terminal.stdout.match(/(?<=left +)\S+/g), [name], terminal.stderr);
}

test('UN1 keys go back to a time after the user agrees, and the printed command undoes that', async () => {
  await synod('put a/1 old', 'put a/2 old', 'put a/same old', 'put a0 old');
  const time = await markedTime('keys a');
  await synod('del a/1', 'put a/2 new', 'put a/3 new', 'put a0 new');
  const before = await revision();
  await refused(`undo keys a/ --at ${time}`, /nothing was changed. Add --yes/);
  const output = await synod(`undo keys a/ --at ${time} --yes`);
  assert.match(output, /from the history.\n +create +a\/1\n +change +a\/2\n +delete +a\/3\n/);
  assert.equal(await keys('a'), 'a/1 old a/2 old a/same old a0 new');
  assert.equal(await revision(), before + 1);
  await synod(wayBack(output));
  assert.equal(await keys('a'), 'a/2 new a/3 new a/same old a0 new');
  await race(`undo keys a/ --at ${time}`, 'a/2', () => synod('put a/2 raced'));
  assert.equal(await keys('a/'), 'a/1 old a/2 raced a/same old');
});

test('UN3 leased keys and schedules stay as they are, with the history and with a backup', async () => {
  const lease = await page.contend('b/lock');
  await synod('put b/plain old', 'put b/schedules/job/decided old', `backup create ${target}`);
  const [at, time] = [await revision(), new Date().toISOString()];
  await synod(`lease revoke ${lease}`, 'put b/schedules/job/decided new');
  await page.contend('b/lock');
  const wanted = await keys('b/');
  await synod('del b/plain', `undo keys b/ --at ${at} --yes`);
  assert.equal(await keys('b/'), wanted);
  await synod('del b/plain', 'compaction now');
  await refused(`undo keys b/ --at ${time}`, /history does not have.*--from/);
  await refused(`undo keys b/ --at 1w --from ${target}`, /nor a backup/);
  await refused('undo keys b/ --at 99999', /the latest is/);
  assert.match(await synod(`undo keys b/ --at ${time} --from ${target} --yes`), /from the backup/);
  assert.equal(await keys('b/'), wanted);
});

test('the keys of a Consul namespace come back with their flags, and without their locks', async () => {
  const port = portAt(member, await createNamespace(cluster, 'shop', '--protocol=consul'));
  assert.match(
    (await run(wordsOf('undo znodes / --namespace shop --at 1'))).stderr,
    /speaks consul, so it has no znodes/,
  );
  const consul = async (method: string, path: string) =>
    JSON.parse(await (await fetch(`http://127.0.0.1:${port}/v1/${path}`, { method })).text());
  await consul('PUT', `kv/c/lock?acquire=${(await consul('PUT', 'session/create')).ID}`);
  await consul('PUT', 'kv/c/plain?flags=42');
  const [{ ModifyIndex }] = await consul('GET', 'kv/c/plain');
  const { id } = JSON.parse(await synod(`backup create ${target} -w json`));
  for (const source of [`--at ${ModifyIndex}`, `--from ${target} --backup ${id}`]) {
    await consul('DELETE', 'kv/c?recurse');
    await synod(`undo keys c/ --namespace shop ${source} --yes`);
    const [{ Key, Flags }, ...others] = await consul('GET', 'kv/c?recurse');
    assert.deepEqual([Key, Flags, others], ['c/plain', 42, []]);
  }
  assert.equal(await keys('c/'), '');
});

test('files come back with their data and attributes, and one that is written meanwhile is left', async () => {
  const body = randomBytes(2_000_000);
  await s3.ok('PUT /team');
  await s3.ok('PUT /team/d-beside', {}, randomBytes(300_000));
  await s3.ok('PUT /team/d/gr%C3%BCn', { 'x-amz-meta-owner': 'ann' }, body);
  await s3.ok('PUT /team/d/small', {}, 'old');
  await s3.ok('PUT /team/d/empty/');
  const { id } = JSON.parse(await synod(`backup create ${target} -w json`));
  const names = async () => (await synod('files ls -r team')).match(/\S+$/gm)!.length;
  for (const source of [`--at ${await markedTime('files team')}`, `--from ${target} --backup ${id}`]) {
    const line = `undo files team/d ${source}`;
    await synod('files rm -r team/d', 'files cp - files:team/d/new', 'files cp - files:team/d-beside');
    await synod(wayBack(await synod(`${line} --yes`)));
    assert.equal(await names(), 2);
    await race(line, 'd/small', () => s3.ok('PUT /team/d/small', {}, 'raced'));
    assert.match(await synod(`${line} --yes`), /Made 1 of 1/);
    const { bytes, headers } = await s3.ok('GET /team/d/gr%C3%BCn');
    assert.ok(bytes.equals(body) && headers['x-amz-meta-owner'] === 'ann');
    assert.equal(await synod('files cp files:team/d/small -'), 'old');
    assert.equal(await synod('files cp files:team/d-beside -'), 'other\n');
    assert.equal(await names(), 4);
  }
  await refused('undo files team --at 1w', /history does not have/);
});

test('UN2 the dashboard makes the changes of its preview, and leaves what was written since', async () => {
  await synod('put e/1 old', 'put e/2 old');
  const request = { path: 'e/', at: `${await revision()}`, digest: '' };
  await synod('del --prefix e/');
  const { now, total } = await page.call('keysUndoPreview', request);
  await synod('put e/2 raced');
  assert.deepEqual((await page.call('keysUndo', { ...request, now, total })).left, ['e/2']);
  assert.equal(await keys('e/'), 'e/1 old e/2 raced');
  assert.equal(await page.status('keysUndoPreview', { ...request, at: 'soon' }), 400);
  // In the first of these zones, that time has passed. In the second, it is to come.
  const at = new Date().toISOString().slice(0, 16);
  const problemIn = (zone: string) =>
    page.call('keysUndoPreview', { ...request, at, zone }).then(() => '', String);
  assert.doesNotMatch(await problemIn('Asia/Tokyo'), /future/);
  assert.match(await problemIn('America/Lima'), /future/);
  assert.match(await problemIn('../../etc/passwd'), /does not know the time zone/);
});

test('UN6 a znode comes back with its ACL, which also binds a visitor of the dashboard', () =>
  inSession(member, async (client) => {
    const path = '/private';
    const acl = [{ scheme: 'digest', id: 'ann:hash', permissions: 31 }];
    await client.ask(OPCODE.create, REQUESTS.create, { path, data: null, acl, flags: 0 });
    const { id } = JSON.parse(await synod(`backup create ${target} -w json`));
    const at = await markedTime(`znodes ${path}`);
    for (const source of [`--at ${at}`, `--from ${target} --backup ${id}`]) {
      await client.ask(OPCODE.delete, REQUESTS.version, { path, version: -1 });
      assert.equal(await page.status('znodesUndoPreview', { path, at, digest: '' }), 403);
      assert.match(await synod(`undo znodes ${path} ${source} --yes`), /Made 1 of 1/);
      assert.equal(await page.status('znode', { path, digest: '' }), 403);
    }
  }));

test('UN6 a user undoes only keys that it may read and write, and a tenant reaches no other namespace', async () => {
  const tenant = through(member, await createNamespace(cluster, 'tenant'));
  await assertRefused(/no such namespace/, tenant, 'undo', 'keys', 'c/', '--at=1', '--namespace=shop');
  await synod('user add ann:secret', 'role add team', 'user grant-role ann team', 'put f/1 old');
  for (const grant of ['readwrite f/', 'read g/', 'write h/'])
    await synod(`role grant-permission team --prefix ${grant}`);
  const flags = `--at ${await revision()} --yes --user=ann:secret`;
  await enableAuth(endpointOf(member));
  await synod('del f/1', `undo keys f/ ${flags}`);
  assert.equal(await keys('f/'), 'f/1 old');
  for (const subject of [
    'keys f',
    'keys g/',
    'keys h/',
    'keys f/ --namespace shop',
    'znodes /a',
    'files team',
  ])
    await refused(`undo ${subject} ${flags}`, /permission denied/);
});
