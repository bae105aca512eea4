/** The promises of the tree under faults, and that each checker finds a bug planted against its promise. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import {
  type FaultKind,
  type Mutant,
  type ProtocolUnderTest,
  paxosUnderTest,
  RuleBroken,
  raftUnderTest,
  SimulatedTree,
  World,
} from '@synod/simulator';
import { statOf } from '../../src/model/reference-tree.ts';
import { TREE_MUTANTS } from '../../src/mutants/tree-mutants.ts';
import { SESSION_TIMEOUT_MS } from '../../src/workload/tree-client.ts';

const PROTOCOLS = [raftUnderTest, paxosUnderTest];
const SEEDS = 6;
/** Worlds in which a planted bug must show. */
const SEEDS_A_MUTANT = 30;
/** Seeds to try first, for bugs that the first seeds do not show. */
const KNOWN_SEEDS: Readonly<Record<string, number>> = {
  'earlier-attachments-heard': 3,
  'attached-without-the-log': 3,
  'session-never-given-up': 17,
};
const FAULTS: readonly FaultKind[] = [
  'crash',
  'pause',
  'cut',
  'clog',
  'network',
  'transfer',
  'clockRate',
  'clockJump',
];
const CLIENTS = 4;
const CALM_MS = 20_000;

/** @throws RuleBroken */
function runWorld(seed: number, protocol: ProtocolUnderTest, mutant?: Mutant): SimulatedTree {
  const tree = new SimulatedTree();
  const world = new World({ seed, protocol, clients: 1, faults: FAULTS, modules: [tree], mutant });
  tree.join(world, seed, CLIENTS);
  for (const client of tree.clients) client.start();
  world.queue.after(world.shape.faultsMs + 1_000, () => {
    for (const client of tree.clients) client.stop();
  });
  world.run();
  for (const client of tree.clients) {
    client.isSteady = true;
    client.start();
  }
  // Sessions from before may still end.
  world.advance(3 * SESSION_TIMEOUT_MS);
  // Without faults, a client that keeps sending keeps its session.
  tree.promises.isCalm = true;
  world.advance(CALM_MS);
  tree.promises.isCalm = false;
  for (const client of tree.clients) client.stop();
  world.advance(CALM_MS);
  checkEnd(world, tree);
  return tree;
}

/** Every member has the tree that the log implies, and all sessions and their znodes are gone. */
function checkEnd(world: World, { reference }: SimulatedTree): void {
  const { znodes, sessions } = reference!;
  assert.equal(sessions.size, 0);
  for (const { life } of world.members) {
    const tree = life!.machine.state(treeModule);
    assert.equal(tree.sessionCount, 0);
    assert.equal(tree.ephemeralCount, 0);
    assert.equal(tree.znodeCount, znodes.size);
    for (const [path, { data }] of znodes) {
      if (path.startsWith('/zookeeper')) continue;
      const found = tree.find(path, 31, []);
      assert.ok(typeof found === 'object', path);
      const { czxid, mzxid, pzxid, version, cversion, aversion, childCount } = found;
      const expected = statOf(znodes, path);
      assert.deepEqual(
        { ...expected, czxid, mzxid, pzxid, version, cversion, aversion, childCount },
        expected,
        path,
      );
      assert.deepEqual(found.data, data);
    }
  }
}

for (const protocol of PROTOCOLS)
  test(`T3 T4 T5 T6 C19 clients of the tree get what it promises under faults, on ${protocol.name}`, () => {
    const totals = { writes: 0, answers: 0, expiries: 0, moves: 0, reads: 0 };
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { promises, clients } = runWorld(seed, protocol);
      totals.writes += promises.tally.writes;
      totals.answers += promises.tally.answers;
      totals.expiries += promises.tally.expiries;
      for (const { moves, reads } of clients) {
        totals.moves += moves;
        totals.reads += reads;
      }
    }
    for (const [what, count] of Object.entries(totals)) assert.ok(count > SEEDS, `${what}: ${count}`);
  });

for (const mutant of TREE_MUTANTS)
  test(`${mutant.of}: the checkers find the planted bug ${mutant.name}`, () => {
    const others = new Set<string>();
    const seeds = Array.from({ length: SEEDS_A_MUTANT }, (_, at) => at + 1);
    for (const seed of [KNOWN_SEEDS[mutant.name] ?? 1, ...seeds])
      try {
        runWorld(seed, raftUnderTest, mutant);
      } catch (error) {
        if (error instanceof RuleBroken && error.rule === mutant.of) return;
        others.add(String(error));
      }
    assert.fail(`none of ${SEEDS_A_MUTANT} seeds shows that ${mutant.what}: ${[...others].join('\n')}`);
  });
