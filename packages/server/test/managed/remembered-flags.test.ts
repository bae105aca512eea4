/** A start without flags brings back the same member, observer or agent. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { lastStartIn, rememberedFlags } from '../../src/terminal/process/last-start.ts';
import { temporaryDirectory } from '../backup/test-backups.ts';
import { SynodProcess } from '../cli/synod-process.ts';
import { ManagedMachine } from './machines.ts';

test('a restart keeps the role, the addresses and the place of the data', async (t) => {
  const first = await (await ManagedMachine.create(t, 'm1')).start('init', '--with=consul');

  await t.test('of an agent', async (t) => {
    const directory = temporaryDirectory(t);
    const port = await freePortsFrom([0]);
    const off = ['dns', 'etcd', 'postgres', 'sqs', 's3', 'webdav'].map((name) => `--${name}-port=off`);
    const token = await first.synod('token create --role agent');
    for (const words of [[token, '--address', '127.0.0.9', '--http-port', `${port}`, ...off], []]) {
      const agent = new SynodProcess(t, ['agent', `--data-dir=${directory}`, ...words]);
      await agent.line(/the agent is ready/);
      assert.match(agent.said, RegExp(`127\\.0\\.0\\.9.*${port}`));
      agent.child.kill();
      await agent.ended;
    }
  });

  await t.test('of an observer', async (t) => {
    const observer = await ManagedMachine.create(t, 'o');
    await observer.start(
      'join',
      await first.synod('token create --role observer'),
      `--wal-dir=${observer.root}/wal`,
    );
    await observer.kill();
    await observer.start('join');
  });

  // It comes last, because the cluster has no quorum without it.
  await t.test('of a witness, until a start takes them back', async (t) => {
    const witness = await ManagedMachine.create(t, 'w');
    const metrics = `http://${witness.address}:${witness.port + 10}`;
    const wal = `--wal-dir=${witness.root}/wal`;
    const flags = ['--witness=true', wal, `--listen-metrics-urls=${metrics}`];
    await witness.start('join', await first.synod('token create'), ...flags, '--log-level=info');
    await witness.kill();
    await witness.start('join');
    assert.doesNotMatch(witness.process.said, /The dashboard is at/);
    assert.equal((await fetch(`${metrics}/metrics`, { method: 'HEAD' })).status, 200);
    assert.deepEqual(lastStartIn(witness.directory)?.flags, flags);
    await witness.kill();
    await witness.start('join', '--witness=false', '--listen-metrics-urls=');
    await witness.kill();
    await witness.start('join');
    assert.match(witness.process.said, /The dashboard is at/);
    assert.deepEqual(lastStartIn(witness.directory)?.flags, ['--witness=false', wal]);
  });
});

test('remembered paths do not depend on the working directory, and a damaged note stops no start', (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'last-start.json');
  const warnings: string[] = [];
  const remembered = () => [
    ...rememberedFlags(
      directory,
      () => true,
      (text) => void warnings.push(text),
    ).values(),
  ];
  const flags = ['--wal-dir=wal', '--postgres-bin=new:/old'];
  writeFileSync(path, JSON.stringify({ version: 1, command: 'join', flags, workingDirectory: '/srv' }));
  assert.deepEqual(remembered(), ['/srv/wal', '/srv/new:/old']);
  writeFileSync(path, readFileSync(path, 'utf8').replace('"version":1', '"version":2'));
  assert.throws(remembered, /is from a later release/);
  writeFileSync(path, '{');
  assert.deepEqual(remembered(), []);
  assert.match(warnings.join(), /cannot be read/);
});
