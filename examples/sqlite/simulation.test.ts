/** Runs the machine in simulated clusters, under crashes, partitions, snapshots and a rolling upgrade. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CommandRandom, simulateMachine } from 'synod/testing';
import type { Statement } from './guarded-database.ts';
import { type SqlCommand, SqliteMachine } from './sqlite-machine.ts';

const SCHEMA: Statement[] = [
  ['CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER CHECK (balance >= 0))'],
  ['CREATE TABLE transfers (id INTEGER PRIMARY KEY, at DEFAULT CURRENT_TIMESTAMP, code)'],
  ['INSERT INTO accounts VALUES (0, 100), (1, 100), (2, 100)'],
];

/** A transfer without enough money fails at its second statement. */
function transfer(random: CommandRandom): SqlCommand {
  const [from, to, amount] = [random.below(3), random.below(3), random.below(60)];
  const statements: Statement[] = [
    ['UPDATE accounts SET balance = balance + ? WHERE id = ?', amount, to],
    ['UPDATE accounts SET balance = balance - ? WHERE id = ?', amount, from],
    ['INSERT INTO transfers (code) VALUES (random() % 1000) RETURNING *'],
  ];
  if (random.chance(0.8)) return { kind: 'execute', statements };
  return {
    kind: 'executeIf',
    condition: ['SELECT 1 FROM accounts WHERE id = ? AND balance < 100', to],
    statements,
  };
}

/** Stands in for the earlier release. In your own program, import its code. */
function firstRelease(): SqliteMachine {
  return Object.defineProperty(new SqliteMachine(), 'machineVersion', { value: 1 });
}

test('members agree, and no money is lost', async () => {
  const reports = await simulateMachine({
    machine: [firstRelease, () => new SqliteMachine()],
    setup: [{ kind: 'execute', statements: SCHEMA }],
    command: transfer,
    queries: [['SELECT * FROM accounts ORDER BY id'], ['SELECT count(*), max(at), sum(code) FROM transfers']],
    invariant(machine) {
      assert.deepEqual(machine.read(['SELECT sum(balance) AS total FROM accounts']).rows, [{ total: 300 }]);
    },
    seeds: Number(process.env['SEEDS'] ?? 1),
  });
  for (const { commands, failedCommands } of reports) assert.ok(failedCommands < commands / 2);
});
