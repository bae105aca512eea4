/** The life of a set of `synod assemble`, outside Kubernetes. `npm run drill -- --chart` has the parts that need an API server. */

import assert from 'node:assert/strict';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NEEDS_LOOPBACKS } from '@synod/network/test/system-needs.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { tokenOfKey } from '../../src/member/managed/set/set-port.ts';
import { parseJoinToken } from '../../src/services/joining/join-token.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { SynodProcess } from '../cli/synod-process.ts';
import { addressPattern, TestSet } from './set-machines.ts';

test('a set of three', NEEDS_LOOPBACKS, async (t) => {
  const set = await TestSet.create(t, 4);
  const first = set.machines[0]!;
  writeFileSync(set.path('password'), '\uFEFFfirst password\r\n');
  set.flags = ['--consensus=paxos', `--root-password-file=${set.path('password')}`, '--max-txn-ops=7'];
  await set.start(0, 1, 2);
  await first.synod('put kept yes');
  await t.test('MS7: root has the password of the file, and loses only that with the file', () =>
    rootPassword(set),
  );
  await t.test('a command in a container finds the credentials', async (inner) => {
    const environment = { SYNOD_CREDENTIALS: join(first.directory, 'admin.env') };
    await new SynodProcess(inner, ['get', 'kept'], environment).line(/^yes$/);
  });
  await t.test('MS3: of two members that are asked to stop, one waits for the other', () => turns(set));
  await t.test('MS3: all members stop at once, and start with another command line', () => otherLine(set));
  await t.test('MS4, MS5: the set grows, shrinks and grows', () => resize(set));
  await t.test('MS2, MC16: a rotation of secrets ends the old key, and the new one needs no quorum', () =>
    rotation(set),
  );
  await t.test('all addresses change', () => move(set));
  await t.test('MS5: a restore that was killed at its end begins again', () => restore(set));
  await t.test('B13: a copy refuses the key of its original, and does not keep it', (inner) =>
    copy(inner, set),
  );
  assert.equal(await first.synod('get kept --print-value-only'), 'yes');
});

test('a wrong command line is refused at once', NEEDS_LOOPBACKS, async (t) => {
  const set = await TestSet.create(t, 1);
  writeFileSync(set.path('short'), 'secret');
  const refuses = async (refusal: RegExp, ...flags: string[]): Promise<void> => {
    const { process } = set.spawn(0, ...flags);
    assert.equal((await process.ended).code, 2, process.said);
    assert.match(process.said, refusal);
  };
  for (const [flag, refusal] of [
    ['--name=first', /must end in this member’s number/],
    ['--addresses=synod', /--addresses.*with \{n\}/],
    ['--addresses=https://synod-{n}', /--addresses.*without scheme/],
    ['--size=0', /--size/],
    ['--statefulset=synod', /either --size or --statefulset/],
    ['--wal-dir=/tmp', /--wal-dir does not work in a set/],
    ['--with=kafka', /no capability "kafka"/],
    ['--backup=1', /--backup needs --restore/],
    ['--as-copy', /--as-copy needs --restore/],
    ['--as-copy=maybe', /--as-copy.*true or false/],
    ['--quota-backend-byte=1', /Did you mean --quota-backend-bytes/],
    [`--cluster-key=${set.path('short')}`, /--cluster-key.*at least 32/],
  ] as const)
    await refuses(refusal, flag);
  mkdirSync(set.machines[0]!.directory);
  writeFileSync(join(set.machines[0]!.directory, 'member.json'), '{}');
  await refuses(/has a member of `synod start`/, `--restore=${set.path('backups')}`);
});

async function rootPassword(set: TestSet): Promise<void> {
  const first = set.machines[0]!;
  const signIn = (password: string) => ({ ...first.admin, ETCDCTL_USER: `root:${password}` });
  await persistently(() => first.synod('get kept', signIn('first password')));
  writeFileSync(set.path('password'), 'second');
  await persistently(() => first.synod('get kept', signIn('second')));
  assert.match(await first.refusal('get kept', signIn('first password')), /authentication failed/);
  const isFiled = ({ directory }: { directory: string }) =>
    readFileSync(join(directory, 'setup.json'), 'utf8').includes('filedRootPassword');
  const removeFile = async (): Promise<void> => {
    rmSync(set.path('password'));
    await until(() => !set.machines.slice(0, 3).some(isFiled));
  };
  await removeFile();
  assert.match(await first.refusal('get kept', signIn('second')), /authentication failed/);

  writeFileSync(set.path('password'), 'third');
  await until(() => set.machines.slice(0, 3).every(isFiled));
  await set.stop(2);
  rmSync(set.path('password'));
  await until(() => !set.machines.slice(0, 2).some(isFiled));
  const byHand = { environment: first.admin, stdin: 'by hand' };
  assert.equal((await run(['user', 'passwd', 'root', '--interactive=false'], byHand)).code, 0);
  await set.start(2);
  await until(() => !isFiled(set.machines[2]!));
  await first.synod('get kept', signIn('by hand'));
}

async function turns(set: TestSet): Promise<void> {
  await set.members();
  const stops = [1, 2].map((number) => set.stop(number).then(() => number));
  const earlier = await Promise.race(stops);
  const later = 3 - earlier;
  await set.machines[later]!.says(/stops when the others can do without it/);
  await set.machines[0]!.synod('put during stop');
  await set.start(earlier);
  await Promise.all(stops);
  await set.start(later);
}

async function otherLine(set: TestSet): Promise<void> {
  const first = set.machines[0]!;
  await set.stop(0, 1, 2);
  await set.spawn(0, '--size=1').says(/the size is 1, which is no majority .* to 3 again/);
  await set.stop(0);
  set.flags = ['--with=zookeeper', '--certificate-hosts=synod.example.com', '--consensus=raft'];
  await set.start(0, 1, 2);
  await persistently(async () => {
    const settings = await first.synod('config list');
    assert.match(settings, /zookeeper/);
    assert.match(settings, /synod\.example\.com/);
    assert.doesNotMatch(settings, /max-txn-ops/);
  });
  assert.match(await first.synod('health --wait'), /another protocol than paxos/);
}

async function resize(set: TestSet): Promise<void> {
  const last = set.machines[3]!;
  const restartAs = async (size: number, running: number[]): Promise<void> => {
    for (const number of running) await set.machines[number]!.kill();
    set.size = size;
    await set.start(0, 1, 2);
  };
  await set.spawn(3).says(/the set has only 3 members/);
  await set.stop(3);
  await restartAs(4, [0, 1, 2]);
  await persistently(async () => assert.match(await set.machines[0]!.synod('health'), /set lacks s-3/));
  await set.start(3);
  const { ids } = await set.members();

  // It is down, so it hands nothing over, and keeps its data.
  await restartAs(3, [0, 1, 2, 3]);
  await persistently(async () => assert.equal((await set.members()).ids['s-3'], undefined));
  await restartAs(4, [0, 1, 2]);
  assert.equal((await set.spawn(3).process.ended).code, 0);
  await set.start(3);
  assert.notEqual((await set.members()).ids['s-3'], ids['s-3']);
  assert.match(await last.synod('health'), /s-3: It keeps the data of a member that was removed/);

  // It runs, and leaves when it is asked to stop.
  await last.kill();
  set.spawn(3, '--size=3');
  await set.untilReady(3);
  await restartAs(3, [0, 1, 2]);
  await persistently(async () => assert.match(await last.synod('health'), /too small for s-3/));
  await set.stop(3);
  assert.match(last.process.said, /has been removed/);
  await restartAs(4, [0, 1, 2]);
  await set.start(3);
  assert.equal(existsSync(`${last.directory}.removed`), false);

  // The deletion was interrupted.
  await last.kill();
  mkdirSync(`${last.directory}.removed`);
  copyFileSync(join(last.directory, 'setup.json'), `${last.directory}.removed/setup.json`);
  await set.start(3);
  await set.members();
}

async function rotation(set: TestSet): Promise<void> {
  const [first, , third, fourth] = set.machines;
  const oldKey = readFileSync(set.keyFile, 'utf8').trim();
  await set.stop(3);
  await first!.synod(`secrets rotate --now --file=${set.path('root.env')}`);
  await persistently(async () =>
    assert.match((await first!.attempt('health')).stdout, /no new machine can join\. Copy/),
  );
  const { pin, clusterId } = parseJoinToken(
    /synod1\S+/.exec(await first!.synod('token create'))![0],
    'voter',
  );
  const stale = tokenOfKey(oldKey, { pin, clusterId }, [{ address: first!.address, basePort: first!.port }]);
  const refusal = await fourth!.refusedStart('join', stale, `--data-dir=${set.path('other')}`);
  assert.match(refusal, /cluster\.key is not the newest/);

  // Three of the four are needed.
  await third!.kill();
  set.spawn(3);
  copyFileSync(join(first!.directory, 'cluster.key'), set.keyFile);
  await set.untilReady(3);
  await set.start(2);
  await set.members();
  await set.loseDisk(2);
  writeFileSync(set.path('old-key'), oldKey);
  await set.spawn(2, `--cluster-key=${set.path('old-key')}`).says(/s-0 has another cluster\.key/);
  await third!.kill();
  await set.start(2);
  await set.members();
}

async function move(set: TestSet): Promise<void> {
  const before = await set.members();
  await set.stop(0, 1, 2, 3);
  set.addresses = addressPattern();
  await set.start(0, 1, 2, 3);
  await persistently(async () => {
    const list = await set.machines[0]!.synod('member list');
    for (const { address } of set.machines)
      assert.ok(list.includes(`${address}:${set.machines[0]!.port + 1}`), list);
  });
  assert.deepEqual(await set.members(), before);
}

async function restore(set: TestSet): Promise<void> {
  const first = set.machines[0]!;
  const { admin } = first;
  await first.synod(`backup create ${set.path('backups')}`);
  for (const number of [1, 2, 3]) await set.loseDisk(number);
  await first.kill();
  rmSync(join(first.directory, 'setup.json'));
  writeFileSync(`${first.directory}.restoring`, '');
  set.size = 3;
  set.flags.push(`--restore=${set.path('backups')}`);
  await set.start(0, 1, 2);
  assert.equal(await first.synod('get kept --print-value-only', admin), 'yes');
  await first.synod('put later yes');
  await set.stop(0, 1, 2);
  await set.start(0, 1, 2);
  assert.equal(await first.synod('get later --print-value-only'), 'yes');
}

async function copy(t: TestContext, original: TestSet): Promise<void> {
  const { keyFile } = original;
  const target = original.path('encrypted');
  await original.machines[0]!.synod(`backup create ${target} --backup-key-file=${keyFile}`);
  const set = await TestSet.create(t, 2);
  set.size = 2;
  set.flags = [
    `--restore=${target}`,
    '--as-copy',
    `--backup-target=${target}`,
    '--backup-key-file=cluster.key',
  ];
  set.spawn(1);
  const refusal = async (...flags: string[]): Promise<string> => {
    const { process } = set.spawn(0, ...flags);
    assert.equal((await process.ended).code, 1, process.said);
    return process.said;
  };
  assert.match(await refusal(), /--restore-key/);
  await set.machines[1]!.kill();
  assert.match(
    await refusal('--size=1', `--cluster-key=${keyFile}`, `--restore-key=${keyFile}`),
    /a copy needs a key of its own/,
  );
  set.flags.push(`--restore-key=${keyFile}`);
  await set.start(0, 1);
  const second = set.machines[1]!;
  assert.equal(await second.synod('get later --print-value-only'), 'yes');
  assert.match(await second.synod('health --wait'), /The cluster is isolated/);
  assert.equal(
    readFileSync(join(second.directory, 'cluster.key'), 'utf8'),
    readFileSync(set.keyFile, 'utf8'),
  );
  const listed = await second.synod(`backup list ${target} --backup-key-file=${keyFile} -w json`);
  assert.equal(JSON.parse(listed).backups.length, 1);
}
