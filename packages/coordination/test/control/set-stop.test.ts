/** When a member of a set stops although it gets no turn. The world `operations` has the turns. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RestartTurns } from '../../src/control/managed/restart-turn.ts';
import { ALL_STOP_MS, SetStop } from '../../src/control/managed/set-departure.ts';

const MEMBERS = ['0', '1', '2'].map((id) => ({ id, isLearner: false }));

/** Member 2 looks once for each size, ALL_STOP_MS apart. `others` is the standing of the other two. */
async function waits(sizes: readonly (number | undefined)[], others: object | undefined) {
  let nowMs = 0;
  const directory = { list: () => MEMBERS, member: () => MEMBERS[2], standing: () => 'member' };
  const ports = {
    cluster: { service: { memberId: '2' }, machine: { directory, state: () => ({ recordOf() {} }) } },
    members: { ask: async (id: string) => (id === '2' ? { isStopping: true } : others) },
    nowMs: () => nowMs,
  };
  const stop = new SetStop({
    claimStop: (isTurn: () => boolean) => isTurn(),
    turns: new RestartTurns({ read: () => undefined, write() {} }),
  } as never);
  const found = [];
  for (const size of sizes) {
    found.push(await stop.look({ ports } as never, { size, numberOf: ({ id }) => Number(id) }, true));
    nowMs += ALL_STOP_MS;
  }
  return found;
}

test('MS3: a member stops without a turn only if the others are absent or stop too', async () => {
  assert.deepEqual(await waits([3, 3], { isRestarting: true }), ['turn', 'turn']);
  assert.deepEqual(await waits([3, 3], undefined), ['turn', undefined]);
  assert.deepEqual(await waits([0, 0], { isRestarting: true, isStopping: true }), ['turn', undefined]);
});

test('MS4: a surplus member outlasts an outage of the cluster or of the platform, but not the end of both', async () => {
  assert.deepEqual(await waits([1, 1, 1], undefined), ['removal', 'removal', 'removal']);
  assert.deepEqual(await waits([1, undefined, undefined], {}), ['removal', 'removal', 'removal']);
  assert.deepEqual(await waits([1, undefined, undefined], undefined), ['removal', 'removal', undefined]);
});
