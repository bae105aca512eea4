/** Connections that are cut and clients that are closed while everything is in use. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Synod, SynodError } from '../src/index.ts';
import { emptied } from './cluster.ts';
import { Wire } from './wire.ts';

const ROUNDS = 8;

/** Returns a number below `end`, another one each time, and the same ones in every run. */
type Vary = (end: number) => number;

/** Each begins something that may last, and leaves some of it to `close()`. */
function uses(synod: Synod, signal: AbortSignal, vary: Vary): (() => Promise<unknown>)[] {
  const name = () => `name${vary(3)}`;
  const schema = {
    '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
  } as const;
  return [
    async () => (await synod.lock(name(), { signal, ttlSeconds: 2 })).release(),
    () => synod.withLock(name(), () => sleep(10), { waitMs: 100 }),
    () => synod.permit(name(), 2, { signal, waitMs: 100 }),
    () => synod.barrier(name(), { parties: 2, signal }),
    () => Array.fromAsync(synod.watch({ prefix: 'a' }, { signal })),
    async () => (await synod.cache({ prefix: 'a' }, { signal })).refresh(),
    async () => {
      for await (const _ of synod.lead(name(), { signal, ttlSeconds: 2 })) if (vary(2) === 0) break;
    },
    () => Array.fromAsync(synod.leaders(name(), { signal })),
    () => synod.schedule('* * * * * *', () => sleep(5), { name: name(), signal }),
    async () => (await synod.configuration('a/', schema, { signal })).set({ b: vary(9) }),
    () => synod.register('api', { address: name() }, { signal }),
    () => synod.service('api', { signal }),
    () => Array.fromAsync(synod.history({ prefix: 'a' }, { signal })),
    () => synod.put(`a/${name()}`, '1', { signal }),
  ];
}

test('close() ends everything at any time: no call hangs, and no listener is left', async (context) => {
  const { place } = await emptied(context);
  let step = 0;
  const vary: Vary = (end) => {
    step += 7_919;
    return step % end;
  };
  for (let round = 0; round < ROUNDS; round++) {
    const wire = await Wire.to(context, place.endpoints);
    const synod = await connect({ endpoints: wire.endpoints, timeoutMs: 3_000 });
    const { signal } = new AbortController();
    const ends = uses(synod, signal, vary).map((use) =>
      use().catch((error: unknown) => assert.ok(error instanceof SynodError, String(error))),
    );
    await sleep(vary(200));
    wire.isDeaf = vary(3) === 0;
    await sleep(vary(200));
    if (vary(2) === 0) wire.disconnect();
    await sleep(vary(200));
    await synod.close();
    await Promise.all(ends);
    // What ended last still tidies up.
    while (getEventListeners(signal, 'abort').length > 0) await sleep(10);
  }
});
