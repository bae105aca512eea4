/** The long form of world.test.ts, and a seed that once failed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paxosUnderTest, runWorld } from '@synod/simulator';
import { searchLong } from '../effort.ts';
import { settle } from '../world-tests.ts';

searchLong();
await import('./world.test.ts');

test('Z5 a new session may begin behind what its client saw in an earlier one', async () => {
  const { failure } = await runWorld({ name: 'zookeeper', settle }, 900_007, { protocol: paxosUnderTest });
  assert.equal(failure, undefined);
});
