/** A watch whose connection is lost again while it catches up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../src/index.ts';
import { connected, place } from './cluster.ts';
import { CuttingRelay } from './cutting-relay.ts';

/** From a cut before the watch exists to one after several changes have arrived. */
const CUTS_AFTER_BYTES = [40, 150, 200, 250, 400, 2_000, 5_000];
const CHANGES_WHILE_CUT = 100;

test('watch: misses and repeats nothing when connections break at any point of catching up', async (context) => {
  const found = await place(context);
  const writer = await connected(context, found);
  const relay = await new CuttingRelay().leadTo(found.endpoints).listen();
  context.after(() => relay.close());
  const watching = await connected(context, { endpoints: relay.url });
  const watch = watching.watch({ prefix: 'gaps/' });
  await watch.begun;

  const written: string[] = [];
  for (const bytes of CUTS_AFTER_BYTES) {
    relay.block();
    for (let i = 0; i < CHANGES_WHILE_CUT; i += 2) {
      const keys = [written.length, written.length + 1].map((number) => `gaps/${number}`);
      await writer.transaction({ do: [op.put(keys[0]!, 'x'.repeat(100)), op.put(keys[1]!, '')] });
      written.push(...keys);
    }
    await relay.cutAfter(bytes);
  }
  relay.open();
  await writer.put('gaps/last', '');

  const seen: string[] = [];
  for await (const { key } of watch) {
    if (key === 'gaps/last') break;
    seen.push(key);
  }
  assert.deepEqual(seen, written);
});
