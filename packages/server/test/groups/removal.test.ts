/** Which groups a call may delete at all members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupActions } from '../../src/services/control/group-calls.ts';

test('only the data of a removable capability is deleted, and only when all members can do that', async () => {
  const remove = (name: string, clusterVersion: number) => {
    const groups = { currentName: () => name, list: () => [] };
    const host = { clusterVersion: () => clusterVersion, groups };
    return groupActions(host as never, {} as never, ['postgres']).remove({ name }, {} as never);
  };
  assert.deepEqual(await remove('postgres', 99), {});
  await assert.rejects(remove('files', 99), /only the data of postgres can be removed/);
  await assert.rejects(remove('postgres', 1), /when every member has run this release/);
});
