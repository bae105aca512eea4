/** What an application can do to its replicated state by mistake. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { replicate } from '../src/replicate.ts';
import { counter, optionsOf } from './counter.ts';

test('a member that is opened again in the same process applies no command twice', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const functions = counter();
  const first = await replicate(functions, options!);
  await first.submit({ add: 1 });
  await first.close();
  await using second = await replicate({ ...functions }, options!);
  assert.equal(await second.ask('value'), 1);
  await assert.rejects(first.ask('value'), { code: 'CLOSED' });
});

test('a state that is no data, asynchronous functions and misspelt options are refused at the start', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const refuses = (functions: object, more: object, message: RegExp) =>
    assert.rejects(
      replicate({ ...counter(), ...functions }, { ...options!, ...more }).then((member) => member.close()),
      { code: 'INVALID', message },
    );
  await refuses({ save: () => ({ votes: new WeakMap() }) }, {}, /a WeakMap, which cannot be stored/);
  await refuses({ apply: async () => 1 }, {}, /`apply` is asynchronous/);
  await refuses({}, { protocol: 'Raft' }, /`protocol` is Raft/);
  await refuses({}, { join: true }, /no option `join`/);
  await refuses({}, { electionTimeoutMs: 0 }, /`electionTimeoutMs` is 0/);
});

test('a state that can no longer be saved is told at once, also if the machine has its own digest', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const functions = { ...counter(), stateDigest: () => 1 };
  await using member = await replicate(functions, options!);
  functions.save = () => ({ votes: new WeakSet() }) as never;
  await member.submit({ add: 1 });
  await until(() => /a WeakSet, which cannot be stored.*the log grows/.test(member.status().warnings.join()));
  assert.equal(await member.submit({ add: 1 }), 2);
});

test('results are copies, and errors of `apply` keep their class', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const list: number[] = [];
  const apply = (item: number): number[] => {
    if (item < 0) throw new RangeError('negative');
    list.push(item);
    return list;
  };
  await using member = await replicate(
    { apply, read: () => list, save: () => list, load: () => 0 },
    options!,
  );
  assert.deepEqual(await Promise.all([member.submit(1), member.submit(2)]), [[1], [1, 2]]);
  (await member.ask(undefined)).reverse();
  assert.deepEqual(list, [1, 2]);
  await assert.rejects(member.submit(-1), RangeError);
});

test('a signal ends the wait for a majority', async (context) => {
  const [options] = await optionsOf(context, 'raft', 2);
  await using member = await replicate(counter(), options!);
  const stop = new AbortController();
  const { signal } = stop;
  const calls = [member.submit({ add: 1 }, { signal }), member.ask('value', { signal })];
  stop.abort();
  await Promise.all(calls.map((call) => assert.rejects(call, { name: 'AbortError' })));
});
