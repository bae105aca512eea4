/**
 * Clients cannot tell the protocols apart on the same seed. Bugs that change requests before they reach the log are found by this
 * comparison, though every check inside the world passes.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command, TransactionOperation } from '@synod/coordination';
import { NO_LEASE } from '@synod/coordination';
import { paxosUnderTest } from '../../src/checkers/paxos/paxos-under-test.ts';
import { raftUnderTest } from '../../src/checkers/raft/raft-under-test.ts';
import type { Mutant } from '../../src/members/mutant.ts';
import { runSeed } from '../../src/run/run-seed.ts';
import { runSideBySide, SAME_TO_CLIENTS } from '../../src/run/run-side-by-side.ts';
import { byEffort } from '../effort.ts';

const PROTOCOLS = [raftUnderTest, paxosUnderTest];
const SEEDS = byEffort({ short: 4, long: 20 });
const SEEDS_TO_FIND_MAX = 40;

test('clients cannot tell Raft from Multi-Paxos by answers, watches or the final state', () => {
  let compared = 0;
  let lost = 0;
  let watched = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const report = runSideBySide(seed, PROTOCOLS, {});
    assert.equal(report.failure, undefined, `npm run sim -- --protocol both --seed ${seed} fails`);
    compared += report.answersCompared;
    const accounts = report.reports.flatMap((each) => each.accounts);
    for (const account of accounts) {
      lost += account.answers.filter((answer) => answer === undefined).length;
      watched += account.told.flat().length;
    }
  }
  assert.ok(compared > 20 * SEEDS, `answers were compared: ${compared}`);
  assert.ok(watched > 20 * SEEDS, `changes were watched: ${watched}`);
  assert.ok(lost > 0, 'some steps took effect without an answer');
});

/** Changes requests before they reach the log, so that the log, its replay and all members agree on the wrong request. */
function changingRequests(
  name: string,
  change: (operation: TransactionOperation) => TransactionOperation,
): Mutant {
  const changed = (command: Command): Command => {
    if (command.module !== 'keyspace' || command.kind === 'compact') return command;
    const operation = deep(command);
    return operation.kind === 'range' ? command : operation;
  };
  const deep = (operation: TransactionOperation): TransactionOperation =>
    operation.kind !== 'transaction'
      ? change(operation)
      : change({
          ...operation,
          success: operation.success.map(deep),
          failure: operation.failure.map(deep),
        });
  return {
    name,
    of: SAME_TO_CLIENTS,
    what: name,
    life: ({ service }) => {
      const submit = service.submit.bind(service);
      service.submit = (command, completion) => submit(changed(command), completion);
    },
  };
}

const UNSEEN_INSIDE: readonly Mutant[] = [
  changingRequests('a put loses its lease', (operation) =>
    operation.kind === 'put' ? { ...operation, lease: NO_LEASE } : operation,
  ),
  changingRequests('a put overwrites a value that it should keep', (operation) =>
    operation.kind === 'put' ? { ...operation, keepValue: false } : operation,
  ),
  changingRequests('a transaction loses its last condition', (operation) =>
    operation.kind === 'transaction' && operation.compares.length > 1
      ? { ...operation, compares: operation.compares.slice(0, -1) }
      : operation,
  ),
  changingRequests('a deletion also deletes the keys after its span', (operation) =>
    operation.kind === 'deleteRange' && operation.span.from.startsWith('errand/')
      ? { ...operation, span: { ...operation.span, to: `${operation.span.from.slice(0, -1)}9` as never } }
      : operation,
  ),
];

for (const mutant of UNSEEN_INSIDE)
  test(`a client sees a difference if ${mutant.name} on one protocol`, () => {
    for (let seed = 1; seed <= SEEDS_TO_FIND_MAX; seed++) {
      const { failure } = runSideBySide(seed, PROTOCOLS, { mutant });
      if (failure === undefined) continue;
      assert.equal(failure.rule, SAME_TO_CLIENTS, failure.stack);
      assert.match(failure.message, /^client \d sees a difference in .*\n {2}raft: .*\n {2}paxos: /);
      const alone = runSeed(seed, { protocol: paxosUnderTest, mutant, errands: true });
      assert.equal(alone.failure, undefined, 'the world alone passes every check');
      return;
    }
    assert.fail('no seed shows the difference');
  });
