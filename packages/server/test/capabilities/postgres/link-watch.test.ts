/** When broken links move the primary. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId } from '@synod/consensus';
import { LinkWatch } from '@synod/coordination/postgres/roles/link-watch.ts';

const OTHER = memberId('000000000000000b');
const soundLinks = () => ({ isCutOff: false, betterLinked: [] as (typeof OTHER)[], successor: () => OTHER });

test('a primary hands over to a member that has reached more voters for 15 s without a break', () => {
  const links = soundLinks();
  const watch = new LinkWatch(links);
  const advice = (seconds: number, betterLinked = [OTHER]) => {
    links.betterLinked = betterLinked;
    return watch.advice(seconds * 1000);
  };
  assert.deepEqual([advice(0), advice(14), advice(15, []), advice(16), advice(30)].flat(), []);
  assert.deepEqual(advice(31), [OTHER]);
});

test('a member that is cut off from group 0 gives way once, and serves on if the lead comes back', () => {
  const watch = new LinkWatch({ ...soundLinks(), isCutOff: true });
  const advice = [0, 15, 20, 35, 600, 615].map((seconds) => watch.advice(seconds * 1000));
  assert.deepEqual(advice, [[], 'cutOff', [], [], [], 'cutOff']);
  assert.deepEqual([watch.shouldPassOn(16_000), watch.shouldPassOn(18_000)], [true, false]);
  assert.equal(new LinkWatch(soundLinks()).shouldPassOn(0), false);
});
