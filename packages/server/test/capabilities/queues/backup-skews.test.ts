/** When the groups of queues do not fit each other, so that a backup must wait. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skewsOf } from '../../../src/capabilities/queues/queue-backup.ts';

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
