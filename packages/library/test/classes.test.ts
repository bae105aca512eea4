/** An application's classes, results and values in a cluster. */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { transformSync } from 'esbuild';
import { type MachineSettings, replicate, type ValueClasses } from '../src/replicate.ts';
import { simulateMachine } from '../src/simulation/testing.ts';
import { classTableOf, hasPrivateState } from '../src/values/classes.ts';
import { Digester } from '../src/values/digest.ts';
import { Fingerprinter } from '../src/values/fingerprint.ts';
import { PLAIN_DATA } from '../src/values/shapes.ts';
import { optionsOf } from './counter.ts';
import { clusterOf } from './machines.ts';

class Account {
  #cents: number;
  constructor(cents = 0) {
    this.#cents = cents;
  }
  pay(cents: number) {
    this.#cents += cents;
  }
  get cents() {
    return this.#cents;
  }
}
class Refusal extends Error {}

const valueClasses = {
  Refusal,
  Account: {
    type: Account,
    save: ({ cents }: Account) => cents,
    load: (cents: number) => new Account(cents),
  },
};

function bank(settings: MachineSettings<unknown> = {}) {
  let account: Account | undefined;
  return {
    ...settings,
    apply(payment: unknown) {
      account ??= new Account();
      account.pay(payment instanceof Account ? payment.cents : Number(payment));
      return account;
    },
    read: () => account?.cents,
    save: (): unknown => [account],
    load(saved: unknown) {
      const [found] = saved as [object?];
      account = found === undefined || found instanceof Account ? found : new Account();
    },
  };
}

describe('classes', { concurrency: true }, () => {
  for (const protocol of PROTOCOLS) {
    test(`${protocol}: RM12 private fields are told at once, and the log keeps them until the class is registered`, async (context) => {
      const { members, options, reopen } = await clusterOf(context, protocol, [bank({ valueClasses: {} })], {
        electionTimeoutMs: 3_000,
      });
      const pay = async () => {
        for (let round = 0; round < 16; round++)
          await Promise.all(Array.from({ length: 1_000 }, () => members[0]!.submit(1)));
      };
      await members[0]!.submit(0);
      await until(() =>
        /Account, whose private fields.*the log grows.*valueClasses/.test(
          members[0]!.status().warnings.join(),
        ),
      );
      await pay();
      const backup = join(options[0]!.dataDirectory, '..', 'backup');
      await assert.rejects(members[0]!.backup(backup), { code: 'INVALID', message: /private fields/ });
      assert.equal(await (await reopen(0, bank())).ask(null), 16_000);
      await (await reopen(0, bank({ valueClasses }))).submit(1);
      await members[0]!.backup(backup);
      await members[0]!.close();
      await using restored = await replicate(bank({ valueClasses }), {
        ...options[0]!,
        dataDirectory: `${backup}-data`,
        restoreFrom: backup,
      });
      assert.equal(await restored.ask(null), 16_001);
    });

    test(`${protocol}: a class is used once all members have it and the trial is over, and then a member without it stops`, async (context) => {
      const more = { upgradeTrialMs: Number.POSITIVE_INFINITY };
      const { members, reopen } = await clusterOf(context, protocol, [bank(), bank(), bank()], more);
      for (const member of members) await member.submit(1);
      for (const at of members.keys()) {
        await reopen(at, bank({ valueClasses }));
        await assert.rejects(
          members[at]!.submit(new Account(5)),
          /Nothing was sent. Give all members that class/,
        );
      }
      assert.deepEqual(members[2]!.status().upgrade.waiting, ['valueClasses']);
      await members[2]!.finishUpgrade();
      assert.equal(((await members[2]!.submit(new Account(5))) as Account).cents, 8);
      assert.match(
        await (await reopen(0, bank())).failed,
        /instance of Account, and this machine lacks that class/,
      );
    });
  }
});

test('RM12 a machine without `valueClasses` keeps its backups, and keeps a bounded log before it saves', async (context) => {
  const { members, options, reopen } = await clusterOf(context, 'raft', [bank()], {
    electionTimeoutMs: 3_000,
  });
  for (let round = 0; round < 16; round++)
    await Promise.all(Array.from({ length: 1_000 }, () => members[0]!.submit(1)));
  assert.match(members[0]!.status().warnings.join(), /Account, whose private.*up to 64 MiB.*valueClasses/);
  await members[0]!.backup(`${options[0]!.dataDirectory}.backup`);
  assert.equal(await (await reopen(0, bank())).ask(null), 16_000);
  const stateFile = () => statSync(join(options[0]!.dataDirectory, 'state.bin')).ino;
  const first = stateFile();
  for (let mebibytes = 0; mebibytes < 70; mebibytes++) await members[0]!.submit('0'.repeat(2 ** 20));
  await until(() => stateFile() !== first);
});

test('a command that was applied resolves whatever its result holds, and a repetition gets the same', async (context) => {
  class Point {
    x = 1;
    toJSON = () => 'point';
  }
  const results = [
    [
      { run() {}, at: new Date(0), later: Promise.resolve() },
      { at: new Date(0), later: {} },
    ],
    [new Point(), { x: 1 }],
    [new URL('http://a/'), 'http://a/'],
    [() => 1, null],
    [Object.defineProperty({}, 'x', { enumerable: true, get: assert.fail }), undefined],
  ];
  const apply = (at: unknown) =>
    results[at as number]?.[0] ?? assert.fail(Object.assign(new Refusal('no'), { at }));
  const { members } = await clusterOf(context, 'raft', [{ ...bank({ valueClasses }), apply }]);
  for (const _ of ['first', 'repeated']) {
    for (const [id, [, expected]] of results.entries())
      assert.deepEqual(await members[0]!.submit(id, { id }), expected);
    await assert.rejects(
      members[0]!.submit(9, { id: 9 }),
      (error) => error instanceof Refusal && error.message === 'no',
    );
  }
});

test('an instance of a listed class compares like the plain object that an earlier snapshot has', () => {
  class Point {
    x = 1;
  }
  const rules = { ...PLAIN_DATA, classes: classTableOf({ Point }) };
  for (const Walk of [Digester, Fingerprinter]) {
    const hashOf = (point: object) => new Walk([point], rules).next(Number.POSITIVE_INFINITY);
    assert.equal(hashOf(new Point()), hashOf({ x: 1 }));
    assert.notEqual(hashOf(new Point()), hashOf({ x: 2 }));
  }
});

test('a member that lists a class under another key gives no state without that class', async (context) => {
  class Bug {}
  const tracker = (listed: ValueClasses) => {
    const bugs: Bug[] = [];
    return { ...bank({ valueClasses: listed }), apply: () => bugs.push(new Bug()), save: () => bugs };
  };
  const { members, options, reopen } = await clusterOf(context, 'raft', [tracker({ Bug }), tracker({ Bug })]);
  for (const member of members) await member.submit(1);
  const renamed = await reopen(0, tracker({ Defect: Bug }));
  await renamed.submit(1);
  await assert.rejects(renamed.backup(`${options[0]!.dataDirectory}.backup`), /uses the key Bug, which/);
});

test('private fields are found in compiled classes too, and private methods are no state', () => {
  const members = {
    '#paid = []; pay() { this.#paid.push(1); }': true,
    '#cents = 0; pay() { this.#cents++; }': true,
    'cents = 0; #add() { this.cents++; } get #all() { return 1; } pay() { this.#add(this.#all); }': false,
  };
  for (const target of ['es2021', 'es2022'])
    for (const [source, isState] of Object.entries(members)) {
      const { code } = transformSync(`class Ledger { ${source} }`, { target });
      assert.equal(hasPrivateState(new Function(`${code}; return Ledger.prototype;`)()), isState, code);
    }
});

test('a result keeps the built-in objects that the encoding lacks', async (context) => {
  const apply = () => ({ file: new Blob(['tea']), error: new DOMException('late', 'TimeoutError') });
  const { members } = await clusterOf(context, 'raft', [{ ...bank(), apply }]);
  const { file, error } = (await members[0]!.submit(1)) as ReturnType<typeof apply>;
  assert.deepEqual([await file.text(), error.name], ['tea', 'TimeoutError']);
});

test('a command that was never sent says so', async (context) => {
  const [options] = await optionsOf(context, 'raft', 2);
  await using member = await replicate(bank(), { ...options!, electionTimeoutMs: 20 });
  await assert.rejects(member.submit(1), {
    code: 'OUTCOME_UNKNOWN',
    message: /^The command was not sent.* no effect/,
  });
});

test("`valueFormat: 'json'` gives `apply` and `load` what JSON gives", async (context) => {
  const seen: unknown[] = [];
  const note = (value: unknown) => void seen.push(value);
  const machine = {
    valueFormat: 'json',
    apply: note,
    load: note,
    read: () => 0,
    save: () => [new Date(1)],
  } as const;
  const { members, reopen } = await clusterOf(context, 'raft', [machine]);
  await members[0]!.submit(new Date(0), { id: 1 });
  await (await reopen(0, machine)).ask(null);
  const [command, saved] = [0, 1].map((time) => new Date(time).toJSON());
  assert.deepEqual(seen, [command, [saved], command]);
});

test('the simulator runs a machine with classes', async () => {
  const machine = () => bank({ valueClasses });
  await simulateMachine({ machine, command: () => new Account(2), queries: [undefined], seeds: 1 });
});
