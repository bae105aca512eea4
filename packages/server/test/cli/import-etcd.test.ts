/** `synod import-etcd` makes the keys of one cluster equal to those of another. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { EtcdCopy } from '../../src/cli/imports/etcd-copy.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { run, SynodProcess } from './synod-process.ts';

test('copies versions and revisions, follows, deletes, and ends watches from the past', {
  timeout: 120_000,
}, async (t) => {
  const clusters = await Promise.all([1, 2].map(() => TestCluster.started(t, { size: 1 })));
  const [from, to] = clusters.map(({ members }) => `127.0.0.1:${members[0]!.running!.clientPorts[0]}`) as [
    string,
    string,
  ];
  const post = async (side: string, path: string, body: object): Promise<Record<string, unknown>> =>
    (
      await fetch(`http://${side}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
    ).json() as never;
  const put = (key: string, more = {}) =>
    post(from, 'kv/put', { key: btoa(key), value: btoa('\xff'), ...more });
  const keysAt = async (side: string) =>
    JSON.stringify((await post(side, 'kv/range', { key: btoa('a'), range_end: btoa('z') }))['kvs']);
  for (const key of ['a', 'b\xfe', 'a', 'revoked', 'later', 'a']) await put(key);
  await post(from, 'lease/grant', { ID: 7, TTL: 600 });
  await put('zlock', { lease: 7 });
  const words = [`--endpoints=${from}`, 'import-etcd', to];
  const first = await run(t, words);
  assert.match(`${first.code} ${first.stdout}`, /^0 .*1 that belong to leases .*: zlock\n/s);
  assert.equal(await keysAt(to), await keysAt(from));

  await post(from, 'kv/deleterange', { key: btoa('revoked') });
  const command = new SynodProcess(t, [...words, '--follow']);
  await command.line(/^following/);
  await post(from, 'kv/deleterange', { key: btoa('later') });
  await put('c');
  await until('the changes are copied', async () => (await keysAt(to)) === (await keysAt(from)));
  command.child.kill('SIGINT');
  assert.equal((await command.ended).code, 0, command.said);
  assert.match(JSON.stringify(await post(to, 'kv/range', { key: btoa('a'), revision: 10 })), /compacted/);
});

test('refuses a destination that is the source, and leaves its history', { timeout: 120_000 }, async (t) => {
  const { members } = await TestCluster.started(t, { size: 2 });
  const [endpoint, other] = members.map(({ running }) => `127.0.0.1:${running!.clientPorts[0]}`);
  const synod = (...words: string[]) => run(t, words, { ETCDCTL_ENDPOINTS: `http://${endpoint}` });
  for (const value of ['old', 'new']) await synod('put', 'a', value);
  const { code, stderr } = await synod('import-etcd', other!);
  assert.match(`${code} ${stderr}`, /^128 .*is both the source and the destination/);
  assert.equal((await synod('get', 'a', '--rev=2')).stdout, 'a\nold\n');
});

test('the last compaction may have been done already, and any other failure of it fails the import', async () => {
  const finishWith = (message: string) => {
    const target = { call: () => Promise.reject(new Error(message)) };
    return new EtcdCopy({ target, isWhole: true, options: {} } as never).finish(true);
  };
  await finishWith('etcdserver: mvcc: required revision has been compacted');
  await assert.rejects(finishWith('etcdserver: no leader'), /no leader/);
});
