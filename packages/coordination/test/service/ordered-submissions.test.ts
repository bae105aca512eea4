/** V10 The commands of one connection: one entry at a time, in order, each with its own answer. The log is the test's. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeEnvelope, epoch, logIndex, type ProposalFailure } from '@synod/consensus';
import {
  type Caller,
  type Command,
  type CommandResult,
  createMachine,
  decodeCommandsOf,
  encodeCommands,
  key,
  MemoryBackend,
  MODULES,
  type ModuleState,
  type PutCommand,
  putCommand,
  type Revision,
  type StateModule,
  StateModules,
} from '@synod/coordination';
import { keyspaceModule } from '../../src/keyspace/keyspace-module.ts';
import { ORDERED_COMMANDS_AN_ENTRY } from '../../src/limits.ts';
import { CommandSubmissions } from '../../src/service/command-submissions.ts';
import { ConnectedOutputs } from '../../src/service/machine-outputs.ts';
import { NOTHING_MEASURED } from '../../src/service/member-measurements.ts';
import { OrderedSubmissions } from '../../src/service/ordered-submissions.ts';

/** Takes numbers: odd ones fail, and 13 is forbidden. Its steps yield once. */
interface TakeCommand {
  readonly module: 'taker';
  readonly kind: 'take';
  readonly number: number;
}
interface TakeResult {
  readonly kind: string;
  readonly revision: Revision;
}

const takerModule: StateModule<TakeCommand, TakeResult> = {
  name: 'taker',
  tables: [],
  tags: [250],
  sharesEntries: true,
  write(writer, { number }) {
    writer.u8(250);
    writer.varint(number);
  },
  read: (reader) => ({ module: 'taker', kind: 'take', number: reader.varint() }),
  spaceOf: () => 0,
  changesKeys: () => false,
  open: (): ModuleState<TakeCommand, TakeResult> => ({
    load() {},
    apply: () => assert.fail('it is done in steps'),
    *applyInSteps({ current: revision }, { number }) {
      yield;
      const taken = { kind: `took ${number}`, revision };
      return number % 2 === 0 ? taken : { kind: 'failure', reason: { code: `odd ${number}` }, revision };
    },
    refusal: (_caller, { number }) => (number === 13 ? { code: 'permissionDenied' } : undefined),
  }),
};

const MODULES_HERE = new StateModules([...MODULES, takerModule as unknown as StateModule]);
const COMMAND_BYTES_MAX = 1_000;

const put = (valueBytes = 1): PutCommand => putCommand(key('k'), new Uint8Array(valueBytes));

function connectionUnderTest(gather?: (propose: () => void) => void) {
  const outputs = new ConnectedOutputs();
  const machine = createMachine({
    backend: new MemoryBackend(),
    outputs,
    founders: [],
    modules: MODULES_HERE,
  });
  let results: readonly CommandResult[] = [];
  const ignore = (): void => {};
  outputs.connect({
    result: (_origin, of) => {
      results = of;
    },
    events: ignore,
    compacted: ignore,
    leaseChanged: ignore,
    authChanged: ignore,
    membersChanged: ignore,
    restored: ignore,
  });
  const proposed: {
    readonly body: Uint8Array;
    readonly done: (
      failure: ProposalFailure | undefined,
      results: readonly CommandResult[] | undefined,
    ) => void;
  }[] = [];
  let isFull = false;
  const submissions = new CommandSubmissions({
    machine,
    proposals: {
      propose: (body, done) => {
        if (isFull) done('tooManyProposals', undefined);
        else proposed.push({ body: Buffer.concat([body].flat()), done });
        return 0;
      },
    },
    space: { admits: () => true, afterAlarm: (then) => then() },
    commandBytesMax: COMMAND_BYTES_MAX,
    nowMs: () => 0,
    measurements: NOTHING_MEASURED,
    isCorrupt: () => false,
  });
  const connection = new OrderedSubmissions(submissions, gather);
  const answers: string[] = [];
  const complete = (answer: { readonly kind: string }): void => {
    const { reason, code } = answer as { reason?: { code: string }; code?: string };
    answers.push(reason?.code ?? code ?? answer.kind);
  };
  const apply = (body: Uint8Array): readonly CommandResult[] => {
    const index = logIndex(machine.appliedIndex + 1);
    const payload = encodeEnvelope({
      member: '00000000000000aa',
      incarnation: 1,
      sequence: index,
      oldestPending: index,
      body,
    });
    while (machine.appliedIndex < index)
      machine.apply([{ index, epoch: epoch(1), kind: 'command', payload }]);
    return results;
  };
  return {
    machine,
    close: () => connection.close(),
    answers,
    /** Lengths of the entries on their way. */
    entries: () => proposed.map(({ body }) => decodeCommandsOf(MODULES_HERE, body).length),
    take: (number: number, caller?: Caller) =>
      connection.submitTo(takerModule, { module: 'taker', kind: 'take', number }, { complete }, caller),
    put: (valueBytes?: number) => connection.submitTo(keyspaceModule, put(valueBytes), { complete }),
    /** Carried out past the connection. */
    run: (command: Command) => apply(encodeCommands([command], { kind: 'member' })),
    /** The entry on its way is applied. */
    commit: () => {
      const { body, done } = proposed.shift()!;
      done(undefined, apply(body));
    },
    fail: (failure: ProposalFailure) => proposed.shift()!.done(failure, undefined),
    answer: (...given: CommandResult[]) => proposed.shift()!.done(undefined, given),
    setFull: (full: boolean) => {
      isFull = full;
    },
  };
}

test('V10 one entry is on its way; commands that come meanwhile go into the next one, in order', () => {
  const { take, commit, entries, answers } = connectionUnderTest();
  for (const number of [2, 4, 5, 6]) take(number);
  assert.deepEqual(entries(), [1]);
  commit();
  assert.deepEqual(entries(), [3]);
  commit();
  assert.deepEqual(answers, ['took 2', 'took 4', 'odd 5', 'took 6'], 'each has its own result or failure');
});

test('V10 S3 commands that change keys have an entry each, and so a revision each', () => {
  const { take, put, commit, entries, answers, machine } = connectionUnderTest();
  for (const next of [() => take(2), put, put, () => take(4), () => take(6)]) next();
  const lengths: number[] = [];
  for (; entries().length > 0; commit()) lengths.push(...entries());
  assert.deepEqual(lengths, [1, 1, 1, 2]);
  assert.deepEqual(answers, ['took 2', 'put', 'put', 'took 4', 'took 6']);
  assert.equal(machine.revision, 3);
});

test('V10 A3 each command of an entry is permitted or refused by itself', () => {
  const { take, run, commit, answers, machine } = connectionUnderTest();
  run({ module: 'auth', kind: 'addUser', user: 'root', passwordHash: '' });
  run({ module: 'auth', kind: 'grantRole', user: 'root', role: 'root' });
  run({ module: 'auth', kind: 'enable' });
  assert.equal(machine.auth.isEnabled, true);
  for (const number of [2, 4, 13, 6]) take(number);
  commit();
  commit();
  assert.deepEqual(answers, ['took 2', 'took 4', 'permissionDenied', 'took 6']);
});

test('V10 commands of different callers do not share an entry', () => {
  const { take, commit, entries } = connectionUnderTest();
  const caller = (name: string): Caller => ({ kind: 'user', name, authRevision: 1 });
  take(2);
  for (const name of ['a', 'a', 'b']) take(4, caller(name));
  commit();
  assert.deepEqual(entries(), [2]);
  commit();
  assert.deepEqual(entries(), [1]);
});

test('V8 V10 an entry has a limited number of commands, and of bytes', () => {
  const { take, commit, entries } = connectionUnderTest();
  for (let number = 0; number <= 2 * ORDERED_COMMANDS_AN_ENTRY; number++) take(number);
  commit();
  const bytesACommand = 5;
  assert.ok(entries()[0]! <= ORDERED_COMMANDS_AN_ENTRY);
  assert.ok(entries()[0]! >= COMMAND_BYTES_MAX / bytesACommand - 1);
});

test('V10 after an unknown outcome nothing more is proposed', () => {
  const { take, commit, fail, entries, answers } = connectionUnderTest();
  for (const number of [2, 4, 6]) take(number);
  commit();
  take(8);
  fail('timeout');
  take(10);
  assert.deepEqual(entries(), []);
  assert.deepEqual(answers, ['took 2', 'timeout', 'timeout', 'abandoned', 'abandoned']);
});

test('V10 an entry whose results were lost has an unknown outcome', () => {
  const { take, answer, entries, answers, machine } = connectionUnderTest();
  take(2);
  take(4);
  answer({ kind: 'failure', reason: { code: 'duplicateProposal' }, revision: machine.revision });
  assert.deepEqual(entries(), []);
  assert.deepEqual(answers, ['duplicateProposal', 'abandoned']);
});

test('V10 a refused command is answered in its place, and the next ones go on', () => {
  const { take, put, commit, entries, answers } = connectionUnderTest();
  take(2);
  put(COMMAND_BYTES_MAX);
  take(4);
  assert.deepEqual(answers, []);
  commit();
  assert.deepEqual(answers, ['took 2', 'requestTooLarge']);
  assert.deepEqual(entries(), [1]);
});

test('V10 very many commands may be refused at once', () => {
  const { take, put, commit, setFull, answers } = connectionUnderTest();
  take(2);
  for (let i = 0; i < 20_000; i++) put();
  setFull(true);
  commit();
  assert.equal(answers.length, 20_001);
  assert.equal(answers.at(-1), 'tooManyRequests');
});

test('V10 a closed connection proposes nothing more, and its last entry is still answered', () => {
  const { take, commit, close, entries, answers } = connectionUnderTest();
  for (const number of [2, 4]) take(number);
  close();
  assert.deepEqual(answers, []);
  commit();
  assert.deepEqual(entries(), []);
  assert.deepEqual(answers, ['took 2', 'abandoned']);
});

test('V10 the commands of a gathered burst share the first entry, and later ones still wait for it', () => {
  const delayed: (() => void)[] = [];
  const connection = connectionUnderTest((propose) => delayed.push(propose));
  for (const burst of [[2, 4, 6], [8]]) {
    for (const number of burst) connection.take(number);
    delayed.shift()!();
    assert.deepEqual([connection.entries(), delayed], [[3], []]);
  }
  connection.commit();
  connection.commit();
  assert.deepEqual(connection.answers, ['took 2', 'took 4', 'took 6', 'took 8']);
});
