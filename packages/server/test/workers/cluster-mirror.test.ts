/** A worker decides about rights from its copy of the rows of group 0. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type AuthCommand,
  type Caller,
  ConnectedOutputs,
  createMachine,
  MemoryBackend,
} from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { EntryInProgress } from '@synod/coordination/state/state-module.ts';
import { ClusterMirror, type ClusterMirrorParts } from '../../src/member/workers/child/cluster-mirror.ts';
import {
  MIRRORED_MODULES,
  type MirroredRow,
  type ParentFacts,
} from '../../src/member/workers/worker-calls.ts';

const module = 'auth';
const PARTS = { id: '00000000000000aa', clusterId: '1', founders: [], rank: 0, tickMs: 100, parent: {} };
const FACTS = { clusterVersion: 1, service: {}, reports: [], round: 0 };

test('A4 a worker refuses whom its member refuses, also after users and roles have changed', () => {
  const backend = new MemoryBackend();
  const auth = createMachine({ backend, outputs: new ConnectedOutputs(), founders: [] }).state(authModule);
  const mirror = new ClusterMirror(
    PARTS as unknown as ClusterMirrorParts,
    [],
    FACTS as unknown as ParentFacts,
  );
  const { service } = mirror;
  const change = (...commands: AuthCommand[]): void => {
    for (const command of commands)
      assert.equal(auth.apply({} as EntryInProgress, command).kind, 'authChanged');
    mirror.replaceRows(
      MIRRORED_MODULES.flatMap(({ tables }) => tables).flatMap(({ number }) =>
        Array.from(backend.scan(number, {}), ({ key, value }): MirroredRow => [number, key, value]),
      ),
    );
    mirror.load();
    assert.deepEqual([service.authEnabled, service.authRevision], [auth.isEnabled, auth.revision]);
  };
  /** For the calls of every user, and for those of root. */
  const outcomes = (name?: string): string[] => {
    const caller: Caller | undefined =
      name === undefined ? undefined : { kind: 'user', name, authRevision: service.authRevision };
    return (['user', 'root'] as const).map(
      (level) => service.accessRefusal(caller, level)?.code ?? 'allowed',
    );
  };
  for (const user of ['root', 'ann'])
    change(
      { module, kind: 'addUser', user, passwordHash: undefined },
      { module, kind: 'grantRole', user, role: 'root' },
    );
  assert.deepEqual(outcomes(), ['allowed', 'allowed']);
  change({ module, kind: 'enable' });
  assert.deepEqual(outcomes(), ['userEmpty', 'userEmpty']);
  assert.deepEqual(outcomes('ann'), ['allowed', 'allowed']);
  change({ module, kind: 'revokeRole', user: 'ann', role: 'root' });
  assert.deepEqual(outcomes('ann'), ['allowed', 'permissionDenied']);
  change({ module, kind: 'deleteUser', user: 'ann' });
  assert.deepEqual(outcomes('ann'), ['permissionDenied', 'userNotFound']);
});
