/** The list of namespaces in group 0, and the commands of a namespace's own log. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupsModule } from '../../src/groups/groups-module.ts';
import { PLACEMENT_VERSION, placementsModule } from '../../src/groups/placements-module.ts';
import {
  GROUPS_A_MEMBER_MAX,
  type NamespaceCommand,
  type NamespacesChanged,
  namespacesModule,
} from '../../src/namespaces/namespaces-module.ts';
import { MEMBER_CALLER } from '../../src/state/caller.ts';
import { MachineUnderTest } from '../machine/machine-under-test.ts';

const module = 'namespaces';
const idOf = (place: number): string => `${place}`.padStart(16, '0');
const factsOf = (place: number) => ({ id: idOf(place), name: `m${place}`, peerUrls: [], clientUrls: [] });

class Subject extends MachineUnderTest {
  constructor(members: number) {
    super();
    this.run({ module: 'versions', kind: 'raise', version: PLACEMENT_VERSION });
    for (let place = 1; place <= members; place++)
      this.run({ module: 'members', kind: 'publish', ...factsOf(place) });
  }

  outcomeOf(command: NamespaceCommand): string {
    return (this.runFor(MEMBER_CALLER, command)[0] as NamespacesChanged).outcome;
  }

  create(name: string, port: number, { group = `ns-${name}`, copies = 0 } = {}): string {
    const limits = { quotaBytes: 0, requestsPerSecondMax: 0 };
    const namespace = {
      name,
      group,
      port,
      protocol: 'any',
      ...limits,
      root: undefined,
      stage: 'serving',
    } as const;
    return this.outcomeOf({ module, kind: 'create', namespace, copies });
  }
}

test('H5 a deletion drops the group, whose name no namespace gets again', () => {
  const subject = new Subject(5);
  assert.equal(subject.create('red', 1, { copies: 3 }), 'done');
  assert.equal(subject.machine.state(placementsModule).copiesOf('ns-red'), 3);
  assert.deepEqual(
    [subject.create('red', 2, { group: 'other' }), subject.create('blue', 1)],
    ['nameTaken', 'portTaken'],
  );
  assert.equal(subject.outcomeOf({ module, kind: 'delete', group: 'ns-red' }), 'done');
  subject.moveByImage(100);
  assert.ok(subject.machine.state(groupsModule).isDropped('ns-red'));
  assert.deepEqual(
    [subject.create('red', 1), subject.create('red', 1, { group: 'other' })],
    ['nameTaken', 'done'],
  );
  assert.equal(subject.outcomeOf({ module, kind: 'change', group: 'ns-red', port: 5 }), 'unknown');
});

for (const [members, fitting] of [
  [3, GROUPS_A_MEMBER_MAX],
  [6, 2 * GROUPS_A_MEMBER_MAX],
] as const)
  test(`${members} members take ${fitting} namespaces with three copies`, () => {
    const subject = new Subject(members);
    let count = 0;
    while (subject.create(`n${count}`, count + 1, { copies: 3 }) === 'done' && count < 1_000) count++;
    assert.deepEqual([count, subject.create('more', 9_999, { copies: 3 })], [fitting, 'membersFull']);
  });

test("NS3 each edition of root takes effect once, so the tenant's own password stays", () => {
  const subject = new Subject(0);
  const setRoot = (edition: number) =>
    subject.outcomeOf({
      module,
      kind: 'setRoot',
      root: { edition, passwordHash: `hash ${edition}`, key: undefined },
    });
  const root = () => [subject.machine.auth.isEnabled, subject.machine.auth.user('root')?.passwordHash];
  subject.run({ module: 'auth', kind: 'addUser', user: 'root', passwordHash: undefined });
  setRoot(2);
  assert.deepEqual(root(), [true, 'hash 2']);
  subject.runFor(MEMBER_CALLER, {
    module: 'auth',
    kind: 'changePassword',
    user: 'root',
    passwordHash: 'own',
  });
  subject.moveByImage(100);
  setRoot(2);
  setRoot(1);
  assert.deepEqual(root(), [true, 'own']);
  setRoot(3);
  assert.deepEqual(root(), [true, 'hash 3']);
  assert.equal(subject.machine.state(namespacesModule).rootEdition, 3);
});

test("H6 a namespace's list of members never comes into force, and a host may return", () => {
  const subject = new Subject(0);
  const names = () => subject.machine.directory.list().flatMap(({ name }) => (name === 'm7' ? name : []));
  subject.outcomeOf({ module, kind: 'listHost', host: factsOf(7) });
  subject.outcomeOf({ module, kind: 'unlistHost', id: idOf(7) });
  subject.moveByImage(100);
  assert.deepEqual(names(), []);
  subject.outcomeOf({ module, kind: 'listHost', host: factsOf(7) });
  assert.deepEqual([names(), subject.machine.directory.isInForce], [['m7'], false]);
});
