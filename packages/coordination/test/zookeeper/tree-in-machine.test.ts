/** The tree beside the other modules: the cluster version, alarms, users, images and new clusters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackupImage, type Command, type CommandResult, MemoryBackend } from '@synod/coordination';
import { APPLY_LIMITS } from '../../src/state/apply-meter.ts';
import type { TreeCommand, ZnodeOperation } from '../../src/tree/tree-commands.ts';
import { treeModule } from '../../src/tree/tree-module.ts';
import { OPEN_ACL, zkSessionId } from '../../src/tree/znode.ts';
import { MachineUnderTest, MEMBER } from '../machine/machine-under-test.ts';
import { create, remove, set } from './tree-client.ts';

const session = zkSessionId('1'.padStart(16, '0'));
const CREATE_SESSION: TreeCommand = {
  module: 'tree',
  kind: 'createSession',
  session,
  password: 'p',
  timeoutMs: 4_000,
};

const write = (operation: ZnodeOperation): TreeCommand => ({
  module: 'tree',
  kind: 'write',
  session,
  attachment: 1,
  timeMs: 7,
  identities: [],
  enforcesQuotas: false,
  operation,
});

function answer(result: CommandResult | undefined): string | number {
  if (result?.kind === 'failure') return result.reason.code;
  if (result?.kind === 'written') return result.outcome.kind;
  return result?.kind ?? 'none';
}

function withSession(): MachineUnderTest {
  const subject = new MachineUnderTest();
  subject.run({ module: 'versions', kind: 'raise', version: 2 });
  subject.run(CREATE_SESSION);
  return subject;
}

const outcome = (subject: MachineUnderTest, command: Command): string | number =>
  answer(subject.run(command)[0]);

test('S9 the tree waits for the cluster version', () => {
  assert.equal(outcome(new MachineUnderTest(), CREATE_SESSION), 'clusterVersionTooLow');
  assert.equal(outcome(withSession(), write(create('/a'))), 'created');
});

test('writes in one entry are answered one by one', () => {
  const results = withSession().run(write(create('/a')), write(create('/none/x')), write(remove('/a')));
  assert.deepEqual(results.map(answer), ['created', 'refused', 'deleted']);
});

test('AD15 small writes to a large znode take several turns, also in one entry', () => {
  const subject = withSession();
  subject.run(write(create('/a', { data: new Uint8Array(600_000) })));
  const writes = [0, 1, 2, 3, 4, 5].map((version) =>
    write({ kind: 'setAcl', path: '/a', acl: OPEN_ACL, version }),
  );
  let pauses = 0;
  const results = subject.apply(subject.proposal(writes, undefined), () => pauses++);
  assert.deepEqual([results.map(answer), pauses], [Array(6).fill('set'), 2]);
});

test('changes with thousands of watchers take several turns, also in one multi', () => {
  const subject = withSession();
  subject.run(write(create('/a')));
  const turns = [0];
  subject.machine.state(treeModule).listen((_change, sent) => {
    turns[turns.length - 1]!++;
    sent(10_000);
  });
  const operations = Array.from({ length: 10 }, () => set('/a'));
  const multi = { ...write(set('/a')), kind: 'multi', operations } as TreeCommand;
  for (const commands of [operations.map(write), [multi]]) {
    subject.apply(subject.proposal(commands, undefined), () => turns.push(0));
    assert.deepEqual(turns.splice(0, turns.length, 0), [4, 4, 2]);
  }
});

test('the end of a session leaves no rows of its many parents to the next commit', (t) => {
  const subject = withSession();
  const parents = Array.from({ length: 4 * APPLY_LIMITS.keysATurn }, (_, at) => `/p${at}`);
  for (const parent of parents)
    subject.run(write(create(parent)), write(create(`${parent}/e`, { lifetime: { kind: 'ephemeral' } })));
  subject.machine.persist(() => {});
  subject.run({ module: 'tree', kind: 'closeSession', session, attachment: 1 });
  const { mock } = t.mock.method(subject.backend, 'put');
  subject.machine.persist(() => {});
  assert.ok(mock.callCount() <= APPLY_LIMITS.keysATurn, `${mock.callCount()} rows`);
  const hash = subject.machine.stateHash();
  subject.crash();
  assert.equal(subject.machine.stateHash(), hash);
});

test('a full store stops creations but not deletions or sessions, and damaged data stops both', () => {
  const subject = withSession();
  subject.run(write(create('/a')));
  const raise = (kind: 'noSpace' | 'corrupt'): void => {
    subject.run({ module: 'alarms', kind: 'raise', alarm: { member: MEMBER, kind, isAutomatic: false } });
  };
  raise('noSpace');
  assert.equal(outcome(subject, write(create('/b'))), 'noSpace');
  assert.equal(outcome(subject, write(remove('/a'))), 'deleted');
  const cleaner = { session: zkSessionId('00000000000000ff'), password: 'p', timeoutMs: 4_000 };
  assert.equal(outcome(subject, { module: 'tree', kind: 'createSession', ...cleaner }), 'sessionAttached');
  raise('corrupt');
  assert.equal(outcome(subject, write(remove('/a'))), 'corrupt');
  assert.equal(
    outcome(subject, { module: 'tree', kind: 'closeSession', session, attachment: 1 }),
    'sessionEnded',
  );
});

test('the users of the keyspace do not concern the tree', () => {
  const subject = withSession();
  subject.run(
    { module: 'auth', kind: 'addUser', user: 'root', passwordHash: 'hash' },
    { module: 'auth', kind: 'grantRole', user: 'root', role: 'root' },
    { module: 'auth', kind: 'enable' },
  );
  assert.equal(subject.machine.auth.isEnabled, true);
  assert.equal(outcome(subject, write(create('/a'))), 'created');
});

test('S5 S8 crashes and images keep the tree, and clients of a new cluster go on', () => {
  const subject = withSession();
  subject.run(write(create('/a', { lifetime: { kind: 'ephemeral' } })));
  subject.run({ module: 'tree', kind: 'announceClock', epoch: 9 });
  const hash = subject.machine.stateHash();
  subject.machine.persist(() => {});
  subject.crash();
  assert.equal(subject.machine.stateHash(), hash);
  subject.moveByImage(7);
  assert.equal(subject.machine.stateHash(), hash);

  const image = subject.machine.capture();
  const backend = new MemoryBackend();
  const rows = backend.beginReplace();
  const backup = new BackupImage(rows);
  for (let piece = image.next(); piece !== undefined; piece = image.next()) backup.write(piece);
  backup.end();
  rows.finish(() => {});
  const founded = new MachineUnderTest(backend);
  assert.deepEqual(founded.machine.state(treeModule).ephemeralsOf(session, ''), ['/a']);
  assert.ok(founded.machine.state(treeModule).zxid > subject.machine.state(treeModule).zxid + 1_000_000);
  founded.log.length = founded.machine.appliedIndex;
  const expire = { module: 'tree', kind: 'expireSession', session, attachment: 1, epoch: 1 } as const;
  assert.equal(outcome(founded, expire), 'sessionEnded');
  assert.equal(founded.machine.state(treeModule).ephemeralCount, 0);
});
