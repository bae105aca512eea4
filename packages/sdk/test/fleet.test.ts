/** Configuration, services and schedules of a fleet. */
import assert from 'node:assert/strict';
import { tracingChannel } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { StubServer } from '@synod/client/test/stub-server.ts';
import { untilReading } from '@synod/network/test/until.ts';
import { InvalidError } from '../src/index.ts';
import { connected, emptied } from './cluster.ts';
import { FleetClock } from './fleet-clock.ts';
import { Wire } from './wire.ts';

interface Limits {
  readonly colour: string;
  readonly users: number;
}

/** A validator with the interface that all supported libraries share. */
const LIMITS: StandardSchemaV1<Partial<Limits>, Limits> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(given) {
      const { colour = 'blue', users = 10 } = given as Partial<Limits>;
      return typeof users === 'number'
        ? { value: { colour, users } }
        : { issues: [{ message: 'is no number', path: ['users'] }] };
    },
  },
};

test('configuration: valid, live, with history and undo', async (context) => {
  const { synod, place } = await emptied(context);
  const other = await connected(context, place);
  const limits = await synod.configuration('limits/', LIMITS);
  context.after(() => limits.close());
  assert.deepEqual(limits.value, { colour: 'blue', users: 10 });
  const seen = new Promise((resolve) => limits.onChange(resolve));
  const elsewhere = await other.configuration('limits/', LIMITS);
  context.after(() => elsewhere.close());
  await elsewhere.set({ users: 20, colour: 'red' });
  assert.deepEqual(elsewhere.value, { colour: 'red', users: 20 });
  assert.deepEqual(await seen, { colour: 'red', users: 20 });
  await assert.rejects(limits.set({ users: 'many' as unknown as number }), /users: is no number/);
  // After an invalid write that bypasses the validator, the last valid value stays.
  const problem = (async () => {
    while (limits.problem === undefined) await sleep(5);
  })();
  await synod.put('limits/users', 'many');
  await problem;
  assert.equal(limits.value.users, 20);
  const [latest] = await limits.history();
  assert.deepEqual([latest?.before, latest?.after], [{ users: 20 }, { users: 'many' }]);
  assert.ok(await limits.undo());
  assert.deepEqual([limits.value, limits.problem], [{ colour: 'red', users: 20 }, undefined]);
  await limits.set({ colour: undefined } as unknown as Partial<Limits>);
  assert.equal(limits.value.colour, 'blue');
});

test('configuration: concurrent writers lose no changes', async (context) => {
  const { synod } = await emptied(context);
  const counter: StandardSchemaV1<Record<string, number>> = {
    '~standard': {
      version: 1,
      vendor: 'test',
      validate: (value) => ({ value: value as Record<string, number> }),
    },
  };
  const views = await Promise.all([1, 2, 3].map(() => synod.configuration('race/', counter)));
  await Promise.all(views.map((view, at) => view.set({ [`setting${at}`]: at })));
  await views[0]!.set({});
  assert.deepEqual(views[0]!.value, { setting0: 0, setting1: 1, setting2: 2 });
  for (const view of views) view.close();
});

test('configuration: notices changes made during a slow check, and survives a validator that throws', async (context) => {
  const { synod } = await emptied(context);
  let isFirst = true;
  const slow: StandardSchemaV1<{ colour?: string }> = {
    '~standard': {
      version: 1,
      vendor: 'test',
      async validate(value) {
        const settings = value as { colour?: string };
        if (isFirst) {
          isFirst = false;
          await synod.put('slow/colour', 'red');
          await sleep(50);
        }
        if (settings.colour === 'odd') throw new Error('a bug in the validator');
        return { value: settings };
      },
    },
  };
  await using view = await synod.configuration('slow/', slow);
  const colour = () => view.value.colour;
  while (colour() !== 'red') await sleep(5);
  await synod.put('slow/colour', 'odd');
  while (view.problem === undefined) await sleep(5);
  assert.match(view.problem.message, /a bug in the validator/);
  await synod.put('slow/colour', 'blue');
  while (colour() !== 'blue') await sleep(5);
});

test('services: found while they are registered', async (context) => {
  const { synod, place } = await emptied(context);
  const client = await connected(context, place);
  const api = await client.service('api');
  context.after(() => api.close());
  assert.equal(api.pick(), undefined);
  const changes = (count: number) =>
    new Promise<void>((resolve) => {
      const stop = api.onChange((instances) => {
        if (instances.length !== count) return;
        stop();
        resolve();
      });
    });
  const two = changes(2);
  const first = await synod.register('api', { address: '10.0.0.1:80', metadata: { zone: 'a' } });
  const second = new AbortController();
  await synod.register('api', { address: '10.0.0.2:80' }, { signal: second.signal });
  await two;
  assert.deepEqual(
    new Set([api.pick()?.address, api.pick()?.address]),
    new Set(['10.0.0.1:80', '10.0.0.2:80']),
  );
  const one = changes(1);
  await first.close();
  await one;
  assert.deepEqual(api.instances, [{ address: '10.0.0.2:80' }]);
  const none = changes(0);
  second.abort();
  await none;
});

test('schedule: each run happens only once in a fleet of three', async (context) => {
  const { synod, place } = await emptied(context);
  const fleet = [synod, await connected(context, place), await connected(context, place)];
  const clock = new FleetClock();
  const done: string[] = [];
  const job = ({ due }: { due: Date }): void => void done.push(due.toISOString());
  const schedules = await Promise.all(
    fleet.map((one) => one.schedule('* * * * *', job, { name: 'minutely', clock })),
  );
  for (let minute = 1; minute <= 20; minute++) {
    clock.pass(60_000);
    await untilReading(
      () => schedules[0]!.runs(),
      (runs) => runs.filter(({ state }) => state === 'done').length >= minute,
    );
  }
  await Promise.all(schedules.map((schedule) => schedule.stop()));
  assert.deepEqual(
    done,
    Array.from({ length: 20 }, (_, i) => new Date(Date.UTC(2030, 0, 1, 0, i + 1)).toISOString()),
  );
});

test('schedule: missed runs are recorded, and the option `missed` decides which of them run late', async (context) => {
  const { synod } = await emptied(context);
  for (const missed of ['latest', 'all', 'skip'] as const) {
    const clock = new FleetClock();
    const done: number[] = [];
    const options = { name: missed, missed, clock };
    const job = ({ due }: { due: Date }): void => void done.push(due.getUTCMinutes());
    await (await synod.schedule('* * * * *', job, options)).stop();
    await synod.put(`schedules/${missed}/decided`, new Date(clock.nowMs()).toISOString());
    clock.pass(5 * 60_000);
    clock.pass(20_000);
    const schedule = await synod.schedule('* * * * *', job, { ...options, graceMs: 10_000 });
    const runs = await untilReading(
      () => schedule.runs(),
      (found) => found.length === 5 && found.every(({ state }) => state !== 'running'),
    );
    await schedule.stop();
    const expected = { latest: [5], all: [1, 2, 3, 4, 5], skip: [] }[missed];
    assert.deepEqual(done, expected, missed);
    assert.equal(runs.filter(({ state }) => state === 'missed').length, 5 - expected.length);
  }
});

test('schedule: a daily job runs once on the days when daylight saving time begins and ends', async (context) => {
  const { synod } = await emptied(context);
  const nights = {
    '2030-03-30': ['03-30T01:30', '03-31T01:00', '04-01T00:30'],
    '2030-10-26': ['10-26T00:30', '10-27T00:30', '10-28T01:30'],
  };
  for (const [name, expected] of Object.entries(nights)) {
    const clock = new FleetClock();
    clock.pass(Date.parse(name) - clock.nowMs());
    const options = { name, clock, timeZone: 'Europe/Berlin', missed: 'all' } as const;
    await using schedule = await synod.schedule('30 2 * * *', () => undefined, options);
    clock.pass(3 * 24 * 3_600_000);
    const runs = await untilReading(
      () => schedule.runs(),
      (found) => found.length >= 3,
    );
    assert.deepEqual(runs.map(({ due }) => due.toISOString().slice(5, 16)).reverse(), expected);
  }
});

test('schedule: failures are recorded, and invalid patterns and time zones are refused', async (context) => {
  const { synod } = await emptied(context);
  const clock = new FleetClock();
  const failed = Promise.withResolvers<unknown>();
  const schedule = await synod.schedule('* * * * *', () => Promise.reject(new Error('disk full')), {
    name: 'failing',
    clock,
    onError: failed.resolve,
  });
  clock.pass(60_000);
  await failed.promise;
  await schedule.stop();
  const [run] = await schedule.runs();
  assert.deepEqual([run?.state, run?.reason], ['failed', 'disk full']);
  await assert.rejects(
    synod.schedule('every day', () => 1, { name: 'x' }),
    InvalidError,
  );
  await assert.rejects(
    synod.schedule('* * * * *', () => 1),
    /no name/,
  );
  await assert.rejects(
    synod.schedule('* * * * *', () => 1, { name: 'x', timeZone: 'Mars/Base' }),
    InvalidError,
  );
});

test('schedule: after a year without any process, only the runs that are kept are recorded as missed', async (context) => {
  const { synod } = await emptied(context);
  const clock = new FleetClock();
  const done: string[] = [];
  const job = ({ due }: { due: Date }): void => void done.push(due.toISOString());
  const options = { name: 'away', clock };
  await (await synod.schedule('* * * * *', job, options)).stop();
  clock.pass(365 * 24 * 3_600_000);
  await using schedule = await synod.schedule('* * * * *', job, options);
  await untilReading(
    () => schedule.runs(),
    (runs) => runs[0]?.state === 'done',
  );
  assert.deepEqual(done, ['2031-01-01T00:00:00.000Z']);
  assert.equal((await schedule.runs()).length, 100);
});

test('schedule: runs a job once if the answer to its claim was lost', async (context) => {
  const { synod, place } = await emptied(context);
  const wire = await Wire.to(context, place.endpoints);
  const clock = new FleetClock();
  const done: number[] = [];
  const other = await connected(context, wire, { timeoutMs: 300 });
  await using schedule = await other.schedule('* * * * *', ({ due }) => void done.push(due.getUTCMinutes()), {
    name: 'cut',
    clock,
  });
  let isGranted = false;
  const cut = {
    start({ method }: { method: string }): void {
      if (method.endsWith('/Txn') && isGranted && !wire.isDeaf && done.length === 0) {
        wire.isDeaf = true;
        setTimeout(() => {
          wire.disconnect();
          wire.isDeaf = false;
        }, 50);
      }
      isGranted ||= method.endsWith('/LeaseGrant');
    },
  };
  const calls = tracingChannel<string, { method: string }>('synod.call');
  calls.start.subscribe(cut.start as never);
  context.after(() => calls.start.unsubscribe(cut.start as never));
  clock.pass(60_000);
  const runs = await untilReading(
    () => schedule.runs().catch(() => []),
    (found) => found[0]?.state === 'done',
  );
  assert.deepEqual([done, runs.length], [[1], 1]);
  await untilReading(
    () => synod.count({ prefix: 'schedules/cut/running/' }),
    (left) => left === 0,
  );
});

test('schedule: warns if the user may no longer write its keys', async (context) => {
  let transactions = 0;
  const stub = await StubServer.start(context, ({ method }) => {
    if (method !== 'Txn') return { kind: 'answer', message: {} };
    return ++transactions <= 2
      ? { kind: 'answer', message: { responses: [{ response_put: {} }, { response_put: {} }] } }
      : { kind: 'failure', code: 7, text: 'etcdserver: permission denied' };
  });
  const synod = await connected(context, { endpoints: stub.endpoint });
  const warned = once(process, 'warning');
  await using _schedule = await synod.schedule('* * * * *', () => undefined, { name: 'denied' });
  const [{ message }] = (await warned) as [Error];
  assert.match(message, /^The schedule 'denied' cannot go on: permission denied/);
});

test('schedule: warns if a clock that was ahead has used up the next runs', async (context) => {
  const { synod } = await emptied(context);
  await synod.put('schedules/ahead/decided', '2040-01-01T00:00:00.000Z');
  const warned = once(process, 'warning');
  await using _schedule = await synod.schedule('* * * * *', () => undefined, {
    name: 'ahead',
    clock: new FleetClock(),
  });
  assert.match((await warned)[0].message, /waits until 2040.*delete the keys below schedules\/ahead\//);
});
