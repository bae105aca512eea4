/** `follow()`: the applied commands, outside `apply`. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import type { FeedEvent } from '../src/replicate.ts';
import { clusterOf, sums } from './machines.ts';

type Feed = AsyncIterator<FeedEvent<unknown, unknown>>;

/** The next events in words, up to this one. */
async function upTo(last: string, feed: Feed): Promise<string[]> {
  const words: string[] = [];
  while (words.at(-1) !== last) {
    const { value: event, done } = await feed.next();
    assert.ok(!done, `the feed ended after ${words}`);
    if (event.kind === 'reset') words.push(event.cause);
    else
      words.push(
        `${event.isReplay ? 'replay ' : ''}${event.command} → ${event.kind === 'error' ? event.error : event.result}`,
      );
  }
  return words;
}

for (const protocol of PROTOCOLS)
  test(`${protocol}: the feed tells a replay and a snapshot from news`, async (context) => {
    const { members, options, reopen } = await clusterOf(context, protocol, [sums(), sums(), sums()]);
    await members[2]!.submit(1);
    const feed = members[2]!.follow();
    await members[0]!.submit(2);
    await assert.rejects(members[1]!.submit('no'));
    const thrown = 'no → RangeError: unknown command';
    assert.deepEqual(await upTo(thrown, feed), ['start', '2 → 3', thrown]);
    await members[2]!.close();
    assert.equal((await feed.next()).done, true);

    await members[0]!.submit(3);
    const replaying = (await reopen(2, sums())).follow();
    await members[2]!.submit(4);
    assert.deepEqual((await upTo('4 → 10', replaying)).slice(-3), ['replay 3 → 6', 'caughtUp', '4 → 10']);

    await members[2]!.close();
    writeFileSync(join(options[2]!.dataDirectory, 'state.bin'), 'damaged');
    assert.deepEqual(await upTo('snapshot', (await reopen(2, sums())).follow()), ['start', 'snapshot']);
  });

test('a reader that is slow, changes what it gets or leaves disturbs nobody', async (context) => {
  const list: number[] = [];
  const apply = (command: unknown) => list.push((command as Buffer).length) && list;
  const { members } = await clusterOf(context, 'raft', [{ ...sums(), apply }]);
  const member = members[0]!;
  await member.submit([]);
  const stop = new AbortController();
  const [slow, keen, aborted] = [member.follow(), member.follow(), member.follow({ signal: stop.signal })];
  stop.abort();
  assert.equal((await aborted.next()).done, true);
  await upTo('start', keen);
  for (let count = 2; count <= 10; count++) {
    await member.submit(Buffer.alloc(4 * 2 ** 20));
    assert.equal((await keen.next()).value.result.splice(0).length, count);
  }
  assert.deepEqual((await slow.next()).value, { kind: 'reset', cause: 'overflow' });
  assert.equal((await slow.next()).value.result.length, 10);
});
