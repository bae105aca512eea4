/** The catalogue as replicated state: its indexes, what belongs together, and who runs which check. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  BackupImage,
  type CatalogueCheck,
  catalogueModule,
  MemoryBackend,
  serviceTopic,
  sessionId,
} from '@synod/coordination';
import { sessionsModule } from '../../../src/sessions/sessions-module.ts';
import { MachineUnderTest } from '../../machine/machine-under-test.ts';
import { check, node, service, setCheck, setNode, setService } from './catalogue-facts.ts';
import { CatalogueUnderTest } from './catalogue-under-test.ts';

const HOME = '00000000000000aa';
const OTHER = '00000000000000bb';

function codeOf(result: ReturnType<CatalogueUnderTest['change']>): unknown {
  return result.kind === 'catalogueRefused' ? result.reason : result.kind;
}

test('a change raises the index of what its readers see, and of nothing else', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('n1'), setNode('n2'), setService('n1', 'web'), setService('n2', 'db'));
  const { catalogue } = subject;
  assert.deepEqual([catalogue.indexes.nodes, catalogue.serviceIndex('web')], [2, 2]);
  subject.change(setCheck('n1', 'up', { serviceId: 'web', status: 'critical' }));
  assert.deepEqual([catalogue.serviceIndex('web'), catalogue.serviceIndex('db')], [3, 2]);
  assert.deepEqual([catalogue.indexes.nodes, catalogue.indexes.checks], [2, 3]);
  subject.change(setCheck('n2', 'disk'));
  assert.equal(catalogue.serviceIndex('db'), 4, 'a check of the node counts for its services');
  subject.change(setNode('n2', { address: '192.0.2.9' }));
  assert.deepEqual([catalogue.serviceIndex('db'), catalogue.serviceIndex('web')], [5, 3]);
});

test('a change that repeats what is there wakes nobody and raises no index', () => {
  const subject = new CatalogueUnderTest();
  const steps = [setNode('n1'), setService('n1', 'web', { tags: ['a'] }), setCheck('n1', 'up')];
  subject.change(...steps);
  let woken = 0;
  subject.catalogue.waiters.wait(['nodes', 'services', 'checks', serviceTopic('web')], () => woken++);
  subject.change(...steps);
  assert.deepEqual([woken, subject.catalogue.indexes.services], [0, 2]);
  subject.change(setService('n1', 'web', { tags: ['b'] }));
  assert.equal(woken, 2, 'once for all services, once for this one');
});

test('a service without instances has the index at which a service last lost its last one', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('n1'), setService('n1', 'web-1', { name: 'web' }));
  subject.change(setService('n1', 'web-2', { name: 'web' }));
  assert.equal(subject.catalogue.serviceIndex('other'), 0);
  subject.change({ kind: 'removeService', node: 'n1', id: 'web-1' });
  assert.deepEqual([subject.catalogue.serviceIndex('web'), subject.catalogue.serviceIndex('other')], [4, 0]);
  let woken = 0;
  subject.catalogue.waiters.wait([serviceTopic('web')], () => woken++);
  subject.change({ kind: 'removeService', node: 'n1', id: 'web-2' });
  assert.deepEqual([subject.catalogue.serviceIndex('web'), subject.catalogue.serviceIndex('other')], [5, 5]);
  assert.equal(woken, 1);
});

test('either all steps of a change count or none', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('n1'), setService('n1', 'web'));
  const before = subject.subject.machine.stateHash();
  const failed = subject.change(
    { kind: 'removeNode', node: 'n1' },
    setNode('n2'),
    setService('n2', 'db'),
    setService('n3', 'db'),
  );
  assert.deepEqual(codeOf(failed), { code: 'nodeNotFound', node: 'n3', step: 3 });
  assert.deepEqual(
    [subject.catalogue.nodes(), subject.catalogue.services()].map((list) => list.length),
    [1, 1],
  );
  assert.equal(subject.catalogue.indexes.services, 2);
  subject.subject.run({ module: 'versions', kind: 'raise', version: 2 });
  assert.notEqual(subject.subject.machine.stateHash(), before, 'the log index is part of the hash');
  subject.change(setNode('n4'));
  const twin = new CatalogueUnderTest();
  twin.change(setNode('n1'), setService('n1', 'web'));
  twin.change(setNode('n0'), setCheck('n9', 'x'));
  twin.subject.run({ module: 'versions', kind: 'raise', version: 2 });
  twin.change(setNode('n4'));
  assert.equal(
    twin.subject.machine.stateHash(),
    subject.subject.machine.stateHash(),
    'failures leave no trace',
  );
});

test('a step with an index counts only while the record has this modify index', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('n1'));
  const write = (index: number, port: number) =>
    codeOf(subject.change({ kind: 'setService', service: service('n1', 'web', { port }), index }));
  assert.equal(write(0, 1), 'catalogueChanged');
  assert.deepEqual(write(0, 2), { code: 'indexStale', step: 0 });
  assert.equal(write(3, 3), 'catalogueChanged');
  const stale = subject.change({ kind: 'removeService', node: 'n1', id: 'web', index: 3 });
  assert.deepEqual(codeOf(stale), { code: 'indexStale', step: 0 });
});

test('names differ by more than upper and lower case', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('Node-1'), setService('node-1', 'Web'));
  subject.change(setService('NODE-1', 'wEB', { port: 81 }));
  const [instance, ...more] = subject.catalogue.instancesOf('web');
  assert.deepEqual([instance?.facts.port, more.length], [81, 0]);
});

test('a node goes with all that is on it, and a node with a known id takes its old one’s place', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('old', { id: 'F00' }), setService('old', 'web'), setCheck('old', 'up'));
  subject.change(setNode('new', { id: 'f00' }));
  const { catalogue } = subject;
  assert.deepEqual(
    catalogue.nodes().map(({ facts }) => facts.name),
    ['new'],
  );
  assert.deepEqual([catalogue.services(), catalogue.checks()], [[], []]);
  assert.equal(catalogue.node('F00')?.facts.name, 'new');
});

test('the owners of an address follow each change, in every spelling of IPv6', () => {
  const world = new CatalogueUnderTest();
  const owners = (address: string) => world.catalogue.ownersOf(address).map(({ name }) => name);
  world.change(
    setNode('z', { address: '2001:DB8:0::05%eth0' }),
    setService('z', 'a', { address: '2001:db8::5' }),
    setService('z', 'b', { address: '2001:db8::50' }),
  );
  assert.deepEqual(owners('2001:db8:0:0:0:0:0:5'), ['z', 'a']);
  world.change(setNode('z', { address: '192.0.2.7' }));
  assert.deepEqual([owners('2001:db8::5'), owners('192.0.2.7')], [['a'], ['z']]);
});

test('a new definition keeps the status of a check', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('n1'), setCheck('n1', 'up', { status: 'passing', output: 'well' }));
  const renewed = check('n1', 'up', { status: 'critical', interval: '5s' });
  subject.change({ kind: 'setCheck', check: renewed, keepsStatus: true });
  const { status, output, interval } = subject.catalogue.check('n1', 'up')!.facts;
  assert.deepEqual([status, output, interval], ['passing', 'well', '5s']);
});

test('a node is released only when nothing is on it but the check of its reachability', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('n1'), setCheck('n1', 'serfHealth'), setService('n1', 'web'));
  const release = () => subject.change({ kind: 'releaseNode', node: 'n1' });
  release();
  assert.equal(subject.catalogue.hasNode('n1'), true);
  subject.change({ kind: 'removeService', node: 'n1', id: 'web' }, setCheck('n1', 'disk'));
  release();
  assert.equal(subject.catalogue.hasNode('n1'), true);
  subject.change({ kind: 'removeCheck', node: 'n1', id: 'disk' });
  release();
  assert.equal(subject.catalogue.hasNode('n1'), false);
});

test('results of an older assignment are void, and those of clients are not', () => {
  const subject = new CatalogueUnderTest();
  subject.change({ kind: 'setNode', node: node('n1', { member: HOME }) }, setCheck('n1', 'up'));
  const before = subject.catalogue.assignment;
  const report = (assignment: number, output: string) =>
    subject.run({
      kind: 'report',
      assignment,
      reports: [{ node: 'n1', id: 'up', status: 'warning', output }],
    });
  subject.run({ kind: 'assign', epoch: 2, silent: [HOME] });
  report(before, 'late');
  assert.equal(subject.catalogue.statusOf('n1', 'up'), 'passing');
  report(subject.catalogue.assignment, 'in time');
  assert.equal(subject.catalogue.check('n1', 'up')?.facts.output, 'in time');
  report(0, 'told');
  assert.equal(subject.catalogue.check('n1', 'up')?.facts.output, 'told');
});

test('while a member is silent or gone, the others run its movable checks', () => {
  const subject = new CatalogueUnderTest();
  const THIRD = '00000000000000cc';
  const run = { home: HOME, isMovable: true, ttlMs: 0, deregisterAfterMs: 0 };
  const checks = Array.from({ length: 20 }, (_, at) => check('away', `c${at}`, { run }));
  const fixed = check('away', 'fixed', { run: { ...run, isMovable: false } });
  subject.change(
    setNode('n1', { member: HOME }),
    setNode('n2', { member: OTHER }),
    setNode('n3', { member: THIRD }),
  );
  const runnersOf = (of: readonly CatalogueCheck[]) =>
    [...new Set(of.map(subject.catalogue.runners()))].sort();
  assert.deepEqual(runnersOf([...checks, fixed]), [HOME]);
  subject.run({ kind: 'assign', epoch: 1, silent: [HOME] });
  assert.deepEqual(runnersOf(checks), [OTHER, THIRD], 'both take a share');
  assert.deepEqual(runnersOf([fixed]), [undefined]);
  subject.run({ kind: 'assign', epoch: 1, silent: [] });
  assert.deepEqual(runnersOf([...checks, fixed]), [HOME]);
  subject.change({ kind: 'removeNode', node: 'n1' });
  assert.deepEqual(runnersOf(checks), [OTHER, THIRD]);
});

test('a silent member’s node is critical until the member is back', () => {
  const subject = new CatalogueUnderTest();
  subject.change(setNode('n1', { member: HOME }), setNode('n2', { member: OTHER }), setNode('n3'));
  const health = () => ['n1', 'n2', 'n3'].map((name) => subject.catalogue.statusOf(name, 'serfHealth'));
  subject.run({ kind: 'assign', epoch: 1, silent: [HOME] });
  assert.deepEqual(health(), ['critical', undefined, undefined]);
  subject.run({ kind: 'assign', epoch: 1, silent: [] });
  assert.deepEqual(health(), ['passing', undefined, undefined]);
});

test('nothing of an earlier leader ends a check after the word of a later one', () => {
  const subject = new CatalogueUnderTest();
  const run = { home: HOME, isMovable: true, ttlMs: 1_000, deregisterAfterMs: 60_000 };
  subject.change(setNode('n1'), setService('n1', 'web'), setCheck('n1', 'ttl', { serviceId: 'web', run }));
  subject.run({ kind: 'assign', epoch: 5, silent: [] });
  const checks = [{ node: 'n1', id: 'ttl', index: 2 }];
  subject.run({ kind: 'expire', epoch: 4, checks });
  subject.run({ kind: 'reap', epoch: 4, checks });
  assert.equal(subject.catalogue.statusOf('n1', 'ttl'), 'passing');
  subject.run({ kind: 'expire', epoch: 5, checks });
  assert.equal(subject.catalogue.statusOf('n1', 'ttl'), 'critical');
  subject.run({ kind: 'reap', epoch: 5, checks });
  assert.equal(subject.catalogue.services().length, 1, 'the check has changed since the leader decided');
  subject.run({ kind: 'reap', epoch: 5, checks: [{ ...checks[0]!, index: 3 }] });
  assert.deepEqual([subject.catalogue.services(), subject.catalogue.checks()], [[], []]);
});

test('a session ends with its node, and with a check that it depends on', () => {
  const subject = new CatalogueUnderTest();
  const sessions = () => [...subject.subject.machine.state(sessionsModule).list()].map(({ name }) => name);
  const begin = (name: string, on: string, nodeChecks: string[]) =>
    subject.subject.run({
      module: 'sessions',
      kind: 'create',
      id: sessionId(name.repeat(32)),
      name,
      node: on,
      nodeChecks,
      serviceChecks: [],
      atEnd: 'unlock',
      lockDelayNs: 0,
      ttl: '',
      leaseSeconds: 0,
    })[0]!.kind;
  subject.change(
    setNode('n1'),
    setNode('n2'),
    setCheck('n1', 'up'),
    setCheck('n1', 'disk'),
    setCheck('n2', 'up'),
  );
  assert.equal(begin('a', 'n1', ['up']), 'sessionCreated');
  assert.equal(begin('b', 'n1', ['disk']), 'sessionCreated');
  assert.equal(begin('c', 'n2', ['up']), 'sessionCreated');
  assert.equal(begin('d', 'n2', ['disk']), 'sessionRefused', 'there is no such check');
  subject.change(setCheck('n1', 'up', { status: 'warning' }));
  assert.deepEqual(sessions(), ['a', 'b', 'c']);
  subject.change(setCheck('n1', 'up', { status: 'critical' }));
  assert.deepEqual(sessions(), ['b', 'c']);
  subject.change({ kind: 'removeCheck', node: 'n1', id: 'disk' });
  assert.deepEqual(sessions(), ['c']);
  subject.change({ kind: 'removeNode', node: 'n2' });
  assert.deepEqual(sessions(), []);
});

test('a restarted member ends the sessions of a removed service in the same order as the others', () => {
  const endedChecks = (restarts: boolean): string[] => {
    const subject = new CatalogueUnderTest();
    const guard = (id: string, output: string) => setCheck('n1', id, { serviceId: 'db', output });
    subject.change(setNode('n1'), setService('n1', 'db'), guard('a', 'first'), guard('b', 'first'));
    subject.change(guard('a', 'second'));
    if (restarts) subject.subject.crash();
    const { losses } = subject.catalogue.operate(
      [{ step: { kind: 'removeService', node: 'n1', id: 'db' }, read: undefined }],
      true,
    );
    return losses!.checks.map(({ id }) => id);
  };
  assert.deepEqual(
    [endedChecks(false), endedChecks(true)],
    [
      ['a', 'b'],
      ['a', 'b'],
    ],
  );
});

test('the catalogue is the same after a power cut, a restart and an image', () => {
  const subject = new CatalogueUnderTest();
  const run = { home: HOME, isMovable: false, ttlMs: 0, deregisterAfterMs: 0 };
  subject.change(
    setNode('n1', { member: HOME, id: 'f00', meta: [{ name: 'rack', value: 'ü' }] }),
    setService('n1', 'web', {
      tags: ['a', 'b'],
      taggedAddresses: [{ name: 'wan', address: '198.51.100.1', port: 8080 }],
    }),
    setCheck('n1', 'up', { serviceId: 'web', definition: '{"HTTP":"http://x"}', run }),
  );
  subject.change({ kind: 'removeService', node: 'n1', id: 'nobody' }, setService('n1', 'gone'));
  subject.change({ kind: 'removeService', node: 'n1', id: 'gone' });
  subject.run({ kind: 'assign', epoch: 3, silent: [HOME] });
  const seen = () => {
    const { catalogue } = subject;
    return structuredClone([
      catalogue.nodes(),
      catalogue.services(),
      catalogue.checks(),
      catalogue.indexes,
      [catalogue.serviceIndex('web'), catalogue.serviceIndex('gone'), catalogue.assignment],
    ]);
  };
  const before = [seen(), subject.subject.machine.stateHash()];
  subject.subject.crash();
  assert.deepEqual([seen(), subject.subject.machine.stateHash()], before);
  let woken = 0;
  subject.catalogue.waiters.wait(['nodes'], () => woken++);
  subject.subject.restoreInPlace(7);
  assert.equal(woken, 1, 'readers read again after a restore');
  assert.deepEqual([seen(), subject.subject.machine.stateHash()], before);
  subject.change(setNode('n2'));
  subject.subject.moveByImage(100);
  assert.equal(subject.catalogue.nodes().length, 2);
});

test('a restored catalogue takes the word of a leader whose epoch is below those of the old cluster', () => {
  const old = new CatalogueUnderTest();
  old.run({ kind: 'assign', epoch: 9, silent: [] });
  const image = old.subject.machine.capture();
  const backend = new MemoryBackend();
  const backup = new BackupImage(backend);
  for (let piece = image.next(); piece !== undefined; piece = image.next()) backup.write(piece);
  const restored = new MachineUnderTest(backend);
  restored.log.length = restored.machine.appliedIndex;
  restored.run({ module: 'catalogue', kind: 'assign', epoch: 2, silent: [HOME] });
  assert.deepEqual(restored.machine.state(catalogueModule).silentMembers, [HOME]);
});
