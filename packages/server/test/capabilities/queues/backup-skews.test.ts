/** When the groups of queues do not fit each other, so that a backup must wait. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { QueueBackup, skewsOf } from '../../../src/capabilities/queues/queue-backup.ts';

/** Letters go from group 1 to group 2. The directory in group 0 has one queue. */
function groupsBehind({ posted = 2, handedOver = 1, adopted = 1, highestQueue = 1, hasDropped = false }) {
  const storeOf = (group: number) => ({
    highestQueue: group === 1 ? highestQueue : 0,
    hasDropped: () => group === 1 && hasDropped,
    outbox: {
      postedTo: (to: number) => (group === 1 && to === 2 ? posted : 0),
      handedOverTo: (to: number) => (group === 1 && to === 2 ? handedOver : 0),
      adoptedFrom: (from: number) => ({ last: group === 2 && from === 1 ? adopted : 0 }),
    },
  });
  const stores = new Map([1, 2].map((group) => [group, storeOf(group)]));
  const directory = { facts: { lastId: 1 }, byId: new Map([[1, {}]]) };
  return skewsOf(stores as never, directory as never).map(({ behind }) => behind);
}

test('B2 a backup waits for the group that lacks a letter, a new queue or a deletion', () => {
  assert.deepEqual(groupsBehind({}), []);
  assert.deepEqual(groupsBehind({ adopted: 2 }), []);
  assert.deepEqual(groupsBehind({ handedOver: 2 }), [2]);
  assert.deepEqual(groupsBehind({ adopted: 3 }), [1]);
  assert.deepEqual(groupsBehind({ highestQueue: 2 }), [0]);
  assert.deepEqual(groupsBehind({ hasDropped: true }), [0]);
});

test('B2 a skew holds a backup up until the group that is behind has caught up and still shows it', async () => {
  const reads: ((hasQuorum: boolean) => void)[] = [];
  const service = {
    backupObstacle: () => undefined,
    ask: (
      _module: object,
      _isLinearizable: boolean,
      look: () => void,
      { complete }: { complete(failure: object): void },
    ) => reads.push((hasQuorum) => (hasQuorum ? look() : complete({ kind: 'serviceFailure' }))),
  };
  const outbox = { postedTo: () => 0, handedOverTo: () => 0, adoptedFrom: () => ({ last: 0 }) };
  const store = { highestQueue: 2, outbox };
  const group = { number: 1, service: { backupObstacle: () => undefined }, state: { store } };
  const directory = { facts: { lastId: 1 }, byId: new Map() };
  const broker = { service, directory, groups: { open: new Map([[1, group]]) } };
  const backup = new QueueBackup({ broker: () => broker } as never, {} as never);
  const obstacleAfter = async ({ hasQuorum }: { hasQuorum: boolean }) => {
    assert.equal(reads.length, 1, 'group 0 is asked once at a time');
    reads.pop()!(hasQuorum);
    await nextTurn();
    return backup.obstacle();
  };
  const skew = 'group 1 has queue 2, the directory 1';
  assert.deepEqual([backup.obstacle(), backup.obstacle()], [skew, skew]);
  assert.equal(await obstacleAfter({ hasQuorum: false }), skew);
  assert.equal(await obstacleAfter({ hasQuorum: true }), undefined);
  store.highestQueue++;
  assert.equal(backup.obstacle(), 'group 1 has queue 3, the directory 1');
});
