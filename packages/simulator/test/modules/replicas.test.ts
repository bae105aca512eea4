/** S1, S5, S8: a replica that restarts or gets a snapshot at any point goes on exactly as one that does not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecordTable } from '@synod/coordination/catalogue/record-table.ts';
import { byEffort } from '../effort.ts';
import { DRAWN_COMMANDS } from './drawn-commands.ts';
import { ALL_MODULES, isRefusal, ModuleRun, Replica } from './module-run.ts';

const SEEDS = byEffort({ short: 8, long: 60 });
const SEEDS_MAX = 300;
const ENTRIES = 400;

const INTERRUPTIONS = {
  restart(replica) {
    replica.persist();
    replica.restart();
  },
  crash: (replica) => replica.restart(),
  sweep: (replica) => replica.machine.sweep(3),
  snapshot(replica, run) {
    const sender = new Replica();
    sender.restore(replica);
    // The replica misses these entries, and still has its old state in memory.
    for (let missed = run.draw.below(9); missed > 0; missed--) run.commit(run.drawCommand());
    run.catchUp(sender);
    replica.restore(sender);
  },
};

/** @returns the kinds of the module's commands that took effect */
function compareReplicas(module: string, seed: number): Set<string> {
  const run = new ModuleRun(module, seed);
  const interrupted = new Replica();
  const effective = new Set<string>();
  const probability = run.draw.of(0.05, 0.3);
  run.explain(() => {
    while (run.log.length < ENTRIES) {
      const command = run.drawCommand();
      if (!isRefusal(run.commit(command)) && command.module === module) effective.add(command.kind);
      run.catchUp(interrupted);
      if (run.draw.chance(probability)) run.draw.pick(Object.values(INTERRUPTIONS))(interrupted, run);
      run.catchUp(interrupted);
      // Seldom, because hashing writes out what is only in memory.
      if (run.draw.chance(0.01) || run.log.length >= ENTRIES)
        assert.equal(interrupted.machine.stateHash(), run.steady.machine.stateHash());
    }
  });
  return effective;
}

for (const { name, tags } of ALL_MODULES.list)
  test(`${name}: a replica goes on alike after a restart or a snapshot`, () => {
    const kinds = Object.keys(DRAWN_COMMANDS[name]);
    assert.ok(
      kinds.length >= tags.length,
      `${kinds.length} kinds are drawn, and the module has ${tags.length}`,
    );
    const untried = new Set(kinds);
    for (let seed = 0; seed < SEEDS || untried.size > 0; seed++) {
      assert.ok(seed < SEEDS_MAX, `these never take effect: ${[...untried]}`);
      for (const kind of compareReplicas(name, seed)) untried.delete(kind);
    }
  });

test('finds a planted bug: the catalogue ends sessions in the order of its memory', (context) => {
  context.mock.method(RecordTable.prototype, 'keysInGroup', function (group) {
    return [...(this.groups.get(group) ?? [])];
  });
  assert.throws(() => {
    for (let seed = 0; seed < SEEDS_MAX; seed++) compareReplicas('catalogue', seed);
  }, /catalogue, seed .*Expected values/);
});
