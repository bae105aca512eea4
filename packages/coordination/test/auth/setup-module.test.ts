/** What the commands of a managed cluster's setup revoke: join tokens, their agents, access keys and sign-ins. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller, Command } from '@synod/coordination';
import { type AccessKey, accessKeysModule } from '../../src/access-keys/access-keys-module.ts';
import { authModule } from '../../src/auth/auth-module.ts';
import { ROTATION_VERSION, roleOfToken, setupModule } from '../../src/setup/setup-module.ts';
import { MachineUnderTest } from '../machine/machine-under-test.ts';

const module = 'setup';
const AUTHORITY = { trusted: [], sealedKey: '', bridges: [] };
const keyOf = (id: string, user: string): AccessKey => ({ id, user, sealedSecret: '', createdMs: 0 });

/** `root` and `boss` have the role root. `ann` has no role. Each has an access key with the user's name as its id. */
function world() {
  const subject = new MachineUnderTest();
  const auth = subject.machine.state(authModule);
  const callerOf = (name: string): Caller => ({ kind: 'user', name, authRevision: auth.revision });
  const run = (command: object, user = 'root'): string => {
    const result = subject.runFor(callerOf(user), command as Command)[0]!;
    if (result.kind === 'failure') return result.reason.code;
    return 'isDone' in result && !result.isDone ? 'ignored' : 'done';
  };
  const addUser = (user: string, role?: string): void => {
    run({ module: 'auth', kind: 'addUser', user, passwordHash: undefined });
    if (role !== undefined) run({ module: 'auth', kind: 'grantRole', user, role });
    run({ module: 'accessKeys', kind: 'addAccessKey', key: keyOf(user, user) });
  };
  const addAgentToken = (id: string): string => {
    const token = { id, secretHash: '', pin: '', role: 'agent', grants: [], expiresMs: 1000 };
    return run({ module, kind: 'addToken', token });
  };
  run({ module: 'versions', kind: 'raise', version: ROTATION_VERSION });
  addUser('root', 'root');
  addUser('boss', 'root');
  addUser('ann');
  assert.equal(run({ module: 'auth', kind: 'enable' }), 'done');
  const setup = subject.machine.state(setupModule);
  const keyIds = () => [...subject.machine.state(accessKeysModule).byId.keys()].sort();
  return { subject, auth, setup, callerOf, run, addUser, addAgentToken, keyIds };
}

function rotation(version: number, rootKey: AccessKey | undefined) {
  return {
    module,
    kind: 'rotateSecrets',
    setup: { version, settings: {}, clients: AUTHORITY, members: AUTHORITY },
    rotation: { keyId: 'k', stage: 'members', hasGrace: true, holders: [], users: [], formerAuthorities: [] },
    rootKey,
  };
}

test('a revoked token ends its agents with their access keys, and no agent of another token', () => {
  const { auth, setup, run, addUser, addAgentToken, keyIds } = world();
  for (const id of ['a', 'b']) {
    addAgentToken(id);
    for (const number of [1, 2]) addUser(`${id}${number}`, roleOfToken(id));
  }
  const revoke = { module, kind: 'revokeToken', id: 'a' };
  assert.deepEqual([run(revoke, 'b1'), run(revoke), run(revoke)], ['permissionDenied', 'done', 'ignored']);
  assert.deepEqual(auth.userNames(), ['ann', 'b1', 'b2', 'boss', 'root']);
  assert.deepEqual(keyIds(), auth.userNames());
  assert.deepEqual([setup.token('a'), auth.role(roleOfToken('a'))], [undefined, undefined]);
  assert.deepEqual(setup.usersOfToken('b'), ['b1', 'b2']);
});

test('a token that is told to expire keeps its agents, and never lasts longer than before', () => {
  const { setup, run, addUser, addAgentToken } = world();
  addAgentToken('a');
  addUser('agent', roleOfToken('a'));
  const expire = (id: string, expiresMs: number) => run({ module, kind: 'expireToken', id, expiresMs });
  assert.deepEqual([expire('a', 500), expire('a', 900), expire('b', 500)], ['done', 'done', 'ignored']);
  assert.equal(addAgentToken('a'), 'ignored');
  assert.deepEqual([setup.token('a')?.expiresMs, setup.usersOfToken('a')], [500, ['agent']]);
});

test('a new key for root replaces the keys of all users with the role root, and signs everybody out', () => {
  const { auth, callerOf, run, keyIds } = world();
  const ann = callerOf('ann');
  assert.deepEqual(
    [run(rotation(1, undefined)), run(rotation(1, keyOf('late', 'root')))],
    ['done', 'ignored'],
  );
  assert.deepEqual([keyIds(), auth.rights.isOutdated(ann)], [['ann', 'boss', 'root'], false]);
  assert.equal(run(rotation(2, keyOf('new', 'root'))), 'done');
  assert.deepEqual([keyIds(), auth.rights.isOutdated(ann)], [['ann', 'new'], true]);
});

test('A5 after everybody is signed out, tokens and streams end, and only a new sign-in counts', () => {
  const { subject, auth, callerOf, run } = world();
  let streamEnds = 0;
  auth.atAllSignedOut.push(() => streamEnds++);
  const boss = callerOf('boss');
  assert.equal(run({ module, kind: 'signOutAll' }), 'done');
  assert.deepEqual(
    [subject.outputs.findLast(({ kind }) => kind === 'authChanged'), streamEnds],
    [{ kind: 'authChanged', change: { kind: 'allSignedOut' } }, 1],
  );
  assert.deepEqual([auth.rights.isOutdated(boss), auth.rights.isOutdated(callerOf('boss'))], [true, false]);
});

test('a password generation never falls, even after its user is deleted', () => {
  const { setup, run } = world();
  const raise = (generation: number) =>
    run({ module, kind: 'raisePasswordGeneration', user: 'ann', generation });
  assert.deepEqual([raise(2), raise(2), raise(1)], ['done', 'done', 'ignored']);
  run({ module: 'auth', kind: 'deleteUser', user: 'ann' });
  assert.deepEqual([raise(1), setup.passwordGeneration('ann')], ['ignored', 2]);
});
