/** Handlers by type: what they do at run time, and the types that `npm run check` must accept or refuse. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  batchByType,
  byType,
  type MachineFunctions,
  type ReplicatedMachine,
  type ReplicatedState,
  type ReplicationOptions,
  replicate,
} from '../src/index.ts';
import { simulateMachine } from '../src/simulation/testing.ts';
import { counter, optionsOf } from './counter.ts';

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

/** Compiles only if the value has exactly this type, and so not for `any`. */
const typed =
  <Expected>() =>
  <Actual>(value: Actual, ..._: Same<Actual, Expected> extends true ? [] : [never]): Actual =>
    value;

function notes() {
  let texts: string[] = [];
  return {
    apply: byType({
      add: ({ text }: { text: string }) => texts.push(text),
      stamp: (_, { time }) => new Date(time),
      clear: () => texts.splice(0),
    }),
    read: byType({ count: () => texts.length, at: ({ at }: { at: number }) => texts[at] }),
    versionNeeded: (_: { type: string }) => 1,
    save: () => texts,
    load(saved: string[]) {
      texts = saved;
    },
  };
}

const UNKNOWN = [
  ...['erase', 'toString', '__proto__', 'constructor', ['clear']].map((type) => ({ type })),
  {},
  null,
];

test('each command and query has the result of its handler, and an unknown type fails', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  await using member = await replicate(notes(), options!);
  assert.equal(typed<number>()(await member.submit({ type: 'add', text: 'tea' }, { id: 'first' })), 1);
  assert.ok(typed<Date>()(await member.submit({ type: 'stamp' })).getTime() > 0);
  for (const input of UNKNOWN) {
    await assert.rejects(member.submit(input as never), /Set `type` to the name of a handler/);
    await assert.rejects(member.ask(input as never), /Set `type` to the name of a handler/);
  }
  assert.equal(typed<number>()(await member.ask({ type: 'count' })), 1);
  assert.equal(typed<string | undefined>()(await member.ask({ type: 'at', at: 0 }, { stale: true })), 'tea');
  assert.deepEqual(typed<string[]>()(await member.submit({ type: 'clear' })), ['tea']);

  void (async (either: { type: 'clear' } | { type: 'stamp' }) => {
    typed<string[] | Date>()(await member.submit(either));
    // @ts-expect-error No handler has this name.
    await member.submit({ type: 'erase' });
    // @ts-expect-error A field is missing.
    await member.submit({ type: 'add' });
    // @ts-expect-error The field has another type.
    await member.submit({ type: 'add', text: 1 });
    // @ts-expect-error The field belongs to another command.
    await member.submit({ type: 'clear', text: 'tea' });
    // @ts-expect-error A field is missing.
    await member.ask({ type: 'at' });
    // @ts-expect-error `read` has no context.
    await replicate({ ...notes(), read: byType({ now: (_, { time }) => time }) }, options!);
    member satisfies ReplicatedState<{ type: string }, unknown, { type: string }, unknown>;
  });
});

test('a machine written in the call may have handlers for only its commands', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  await using member = await replicate(
    {
      apply: byType({ index: (_, { index }) => index, echo: ({ text }: { text: string }) => text }),
      versionNeeded: ({ type }) => (typed<'index' | 'echo'>()(type) === 'index' ? 2 : 1),
      read: (query: string) => query.length,
      save: () => 0,
      load() {},
    },
    options!,
  );
  assert.equal(typed<string>()(await member.submit({ type: 'echo', text: 'tea' })), 'tea');
  assert.equal(typed<number>()(await member.ask('tea')), 3);
});

test('a machine in memory with an asynchronous handler is refused', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const machine = { ...notes(), apply: byType({ wait: async () => 1 }) };
  await assert.rejects(replicate(machine, options!), /`apply` is asynchronous/);
});

test('a DiskMachine runs its handlers one after the other, and an unknown type does not stop it', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  let sum = 0;
  await using member = await replicate(
    {
      open: () => 0,
      applyBatch: batchByType({
        async add({ amount }: { amount: number }) {
          if (amount < 0) return new RangeError('negative');
          sum = await nextTurn(sum + amount);
          return sum;
        },
        text: () => String(sum),
      }),
      commit() {},
      read: byType({ sum: async () => sum, isEmpty: () => sum === 0 }),
      snapshot: () => [],
      restore() {},
    },
    options!,
  );
  const sums = await Promise.all([1, 2, 3].map((amount) => member.submit({ type: 'add', amount })));
  assert.deepEqual(typed<number[]>()(sums), [1, 3, 6]);
  await assert.rejects(member.submit({ type: 'add', amount: -1 }), /negative/);
  for (const input of UNKNOWN) await assert.rejects(member.submit(input as never), /name of a handler/);
  assert.equal(typed<string>()(await member.submit({ type: 'text' })), '6');
  assert.equal(typed<number>()(await member.ask({ type: 'sum' })), 6);
  assert.equal(typed<boolean>()(await member.ask({ type: 'isEmpty' })), false);
});

test('simulateMachine takes a machine with handlers', async () => {
  const [report] = await simulateMachine({
    machine: notes,
    command: (random) => (random.chance(0.1) ? { type: 'clear' } : { type: 'add', text: 'tea' }),
    queries: [{ type: 'count' }],
    invariant: (machine) => machine.read({ type: 'count' }) !== undefined,
    seed: 1,
    protocol: 'raft',
  });
  assert.ok(report!.commands > 0 && report!.failedCommands === 0);
  // @ts-expect-error A field is missing.
  void (() => simulateMachine({ machine: notes, command: () => ({ type: 'add' }) }));
});

// A machine without handlers has a plain ReplicatedState, so that a mock can stand in for it.
void (async <C, R, Q, A>(machine: ReplicatedMachine<C, R, Q, A>, options: ReplicationOptions) => {
  typed<ReplicatedState<C, R, Q, A>>()(await replicate(machine, options));
  typed<ReplicatedState<C, R, Q, A>>()(await replicate<C, R, Q, A, unknown>(machine, options));
  const member = await replicate(counter(), options);
  ({ ...member, submit: async () => 1, ask: async () => 2 }) satisfies typeof member;
  const loose = {} as MachineFunctions<string, number, string, number, number>;
  typed<ReplicatedState<string, number, string, number>>()(await replicate(loose, options));
});
