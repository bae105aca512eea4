/** ZooKeeper's tree, with pipelined writes and moving sessions (docs/internals/spec/tree.md). */
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import { type ReferenceTree, statOf } from '../model/reference-tree.ts';
import { require } from '../model/rule-broken.ts';
import { TREE_MUTANTS } from '../mutants/tree-mutants.ts';
import { World } from '../run/world.ts';
import { PASSING_FAULTS, sumOf, type WorldKind } from '../run/world-kind.ts';
import { SimulatedTree } from '../workload/simulated-tree.ts';
import { SESSION_TIMEOUT_MS } from '../workload/tree-client.ts';

const CLIENTS = 4;
const CALM_MS = 20_000;
const ALL_PERMISSIONS = 31;
const COMPARED = ['czxid', 'mzxid', 'pzxid', 'version', 'cversion', 'aversion', 'childCount'] as const;

export const zookeeperWorld: WorldKind = {
  mutants: TREE_MUTANTS,
  faults: PASSING_FAULTS,
  open(options) {
    const tree = new SimulatedTree();
    const world = new World({ ...options, clients: 1, errands: false, modules: [tree] });
    tree.join(world, options.seed, CLIENTS);
    return {
      world,
      run: () => run(world, tree),
      tally: () => ({
        ...tree.promises.tally,
        operations: tree.promises.tally.answers,
        moves: sumOf(tree.clients, ({ moves }) => moves),
        reads: sumOf(tree.clients, ({ reads }) => reads),
      }),
    };
  },
};

function run(world: World, tree: SimulatedTree): void {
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
  checkEnd(world, tree.reference!);
}

/** Every member has the tree that the log implies, and all sessions and their znodes are gone. */
function checkEnd(world: World, { znodes, sessions }: ReferenceTree): void {
  require(sessions.size === 0, 'Z6', () => 'a session without a client does not end');
  for (const { place, life } of world.members) {
    const tree = life!.machine.state(treeModule);
    const has = (isRight: boolean, what: string): void =>
      require(isRight, 'S1', () => `the tree of member ${place} differs from the log's in ${what}`);
    has(tree.sessionCount === 0, 'its sessions');
    has(tree.ephemeralCount === 0, 'its ephemeral znodes');
    has(tree.znodeCount === znodes.size, 'the number of znodes');
    for (const [path, { data }] of znodes) {
      if (path.startsWith('/zookeeper')) continue;
      const found = tree.find(path, ALL_PERMISSIONS, []);
      const right = statOf(znodes, path);
      has(
        typeof found === 'object' && COMPARED.every((field) => found[field] === right[field]),
        `the stat of ${path}`,
      );
      has(typeof found === 'object' && found.data?.join() === data?.join(), `the data of ${path}`);
    }
  }
}
