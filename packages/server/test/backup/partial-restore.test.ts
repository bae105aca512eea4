/** Restores with `--only` and `--without`. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { BackupRepository } from '../../src/services/backup/repository/repository.ts';
import { DirectoryTarget } from '../../src/services/backup/targets/directory-target.ts';
import { clientOf } from '../capabilities/consul/consul-client.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { CAPABILITY_CLIENTS } from '../contract/capability-clients.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';
import { createNamespace, synod, through } from '../namespaces/test-namespaces.ts';
import { backUp, endpointOf, restoredCluster, temporaryDirectory } from './test-backups.ts';

const CLIENTS = Object.entries(CAPABILITY_CLIENTS);
const OPTIONS = Object.assign({ size: 1 }, ...CLIENTS.map(([, { options }]) => options));
const target = temporaryDirectory({ after });
const old = await TestCluster.started({ after }, OPTIONS);
const source = old.members[0]!;
await writeAll(source);
await takesLock(source);
await synod(endpointOf(source), 'topic', 'create', 'news');
await synod(endpointOf(source), 'role', 'add', 'reader');
const namespaces = await Promise.all(['red', 'blue'].map((name) => createNamespace(old, name)));
for (const namespace of namespaces) await synod(through(source, namespace), 'put', 'k', 'value');
await backUp(source, target);
await old.stop(source);

function writeAll(member: TestMember): Promise<unknown> {
  return Promise.all(CLIENTS.map(([, { write }]) => persistently(() => write(member, 'thing'))));
}

async function takesLock(member: TestMember): Promise<boolean> {
  const { ID } = JSON.parse(
    (await clientOf(member).send('PUT /v1/session/create', { body: '{"TTL":"1h"}' })).text,
  );
  return JSON.parse((await clientOf(member).send(`PUT /v1/kv/lock?acquire=${ID}`)).text);
}

const CASES = [
  [{ only: 'keys,files,namespace:red' }, ['keys', 'files', 'red']],
  [{ without: 'keys,files,namespace:red' }, ['zookeeper', 'queues', 'blue', 'catalogue']],
  [{ only: 'consul' }, ['keys', 'consul', 'catalogue']],
] as const;

for (const [choice, names] of CASES)
  test(`${JSON.stringify(choice)} gives a healthy cluster, in which the rest begins afresh`, async (t) => {
    const kept: readonly string[] = names;
    const cluster = await restoredCluster(t, { target, ...choice }, OPTIONS);
    const member = cluster.members[0]!;
    const ask = (...words: string[]) => synod(endpointOf(member), ...words);
    await persistently(() => ask('health'));
    for (const [name, { read, readRestored = read }] of CLIENTS)
      if (kept.includes(name)) await persistently(() => readRestored(member, 'thing'));
      else await assert.rejects(readRestored(member, 'thing'), name);
    assert.match(await ask('role', 'list'), /reader/);
    assert.equal(
      /thing|news/.test((await ask('queue', 'list')) + (await ask('topic', 'list'))),
      kept.includes('queues'),
    );
    assert.equal(
      /thing/.test((await clientOf(member).send('/v1/catalog/services')).text),
      kept.includes('catalogue'),
    );
    assert.equal(await persistently(() => takesLock(member)), !kept.includes('consul'));
    if (!kept.includes('keys')) await assert.rejects(ask('get', 'thing', '--rev=2'), /compacted/);
    for (const namespace of namespaces)
      if (kept.includes(namespace.name))
        assert.match(await persistently(() => synod(through(member, namespace), 'get', 'k')), /value/);
      else await createNamespace(cluster, namespace.name);

    await writeAll(member);
    for (const [, { read, readRestored = read }] of CLIENTS)
      await persistently(() => readRestored(member, 'thing'));
    assert.deepEqual((await backUp(member, temporaryDirectory(t))).gaps, []);
  });

async function restore(from: string, ...flags: string[]) {
  const directory = join(temporaryDirectory({ after }), 'data');
  const outcome = await run(['backup', 'restore', from, `--data-dir=${directory}`, ...flags]);
  assert.equal(existsSync(directory), outcome.code === 0);
  return {
    ...outcome,
    clusterId: (): string => JSON.parse(readFileSync(join(directory, 'member.json'), 'utf8')).clusterId,
  };
}

test('B6 members have the same cluster id only if they have the same data', async () => {
  const idOf = async (...flags: string[]) => (await restore(target, ...flags)).clusterId();
  const id = await idOf('--only=keys', '--only=zookeeper');
  assert.equal(await idOf('--without=queues,postgres,namespaces,files,consul'), id);
  assert.notEqual(await idOf('--only=keys'), id);
});

test('a wrong choice is refused', async () => {
  assert.match((await restore(target, '--only=namespace:green')).stderr, /unknown name.*namespace:blue/);
  assert.match((await restore(target, '--without=file')).stderr, /unknown name "file"/);
  assert.match((await restore(target, '--only=keys', '--without=files')).stderr, /exclude each other/);
});

test('B5 a damaged part can be left out, and is never restored', async (t) => {
  const damaged = temporaryDirectory(t);
  cpSync(target, damaged, { recursive: true });
  const repository = await BackupRepository.open(new DirectoryTarget(damaged), []);
  const { parts } = await repository.manifest(await repository.find(''));
  const [, pack, offset] = parts.at(-1)!.recipe[0]!;
  const path = globSync(join(damaged, '**', `*${pack}*`))[0]!;
  writeFileSync(path, readFileSync(path).subarray(0, offset));
  assert.match((await restore(damaged, '--only=namespaces')).stderr, new RegExp(pack));
  assert.match((await restore(damaged, '--only=keys')).stdout, /Left out: consul, files, namespace:blue/);
});
