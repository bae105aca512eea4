/** The parts of the state that are in memory and grow with users' data: how to fill each, and what its readers see. */
import assert from 'node:assert/strict';
import type { StateRestore } from '@synod/consensus';
import {
  type Command,
  type CoordinationMachine,
  catalogueModule,
  key,
  leaseId,
  putCommand,
} from '@synod/coordination';
import { accessKeysModule } from '../../src/access-keys/access-keys-module.ts';
import { authModule } from '../../src/auth/auth-module.ts';
import { assertQueueInvariants } from '../../src/queues/invariants.ts';
import { queueDirectoryModule } from '../../src/queues/queue-directory.ts';
import { queuesModule } from '../../src/queues/queues-module.ts';
import { topicDirectoryModule } from '../../src/topics/topic-directory.ts';
import type { ZnodeOperation } from '../../src/tree/tree-commands.ts';
import { treeModule } from '../../src/tree/tree-module.ts';
import { zkSessionId } from '../../src/tree/znode.ts';
import { setCheck, setNode, setService } from '../consul/catalogue/catalogue-facts.ts';
import { EVERYTHING } from '../keys/keyspace/everything.ts';
import { MESSAGE, SETTINGS } from '../queues/queue-machine.ts';
import { bytes, create } from '../zookeeper/tree-client.ts';
import { MachineUnderTest } from './machine-under-test.ts';

export interface GrowingState {
  /** Commands that add an item for each name. Each lot has names of its own. */
  add(names: readonly string[], lot: number, machine: CoordinationMachine): Iterable<Command>;
  seen(machine: CoordinationMachine): unknown;
}

const LOTS = [1, 2, 3];
const DEFINITION = 'x'.repeat(100);

export const GROWING_STATES = {
  keys: {
    *add(names, lot) {
      const lease = leaseId(`${lot}`.padStart(16, '0'));
      yield { module: 'leases', kind: 'grant', id: lease, ttlSeconds: 10 };
      for (const [at, name] of names.entries())
        yield putCommand(key(name), bytes(name), at % 2 === 0 ? { lease } : {});
    },
    seen: (machine) => [
      machine.range(EVERYTHING),
      machine.leases().map((lease) => [lease, machine.leaseKeys(lease.id)]),
    ],
  },
  znodes: {
    *add(names, lot, machine) {
      const own = { module: 'tree', session: zkSessionId(`${lot}`.padStart(16, '0')) } as const;
      yield { ...own, kind: 'createSession', password: 'p', timeoutMs: 5 };
      const { attachment } = machine.state(treeModule).session(own.session)!;
      const origin = { ...own, attachment, timeMs: lot, identities: [], enforcesQuotas: false };
      const write = (operation: ZnodeOperation): Command => ({ ...origin, kind: 'write', operation });
      // The use of a quota is counted in a znode. So it shows whether the limits of earlier lots are known.
      for (const path of ['', '/zookeeper_limits', '/zookeeper_stats'])
        yield write(create(`/zookeeper/quota/${lot}${path}`));
      yield write(create(`/${lot}`));
      for (const other of LOTS) yield write(create(`/${other}/after-${lot}`));
      const lifetimes = [{ kind: 'persistent' }, { kind: 'ephemeral' }, { kind: 'ttl', ttlMs: 9 }] as const;
      for (const [at, name] of names.entries())
        yield write(create(`/${lot}/${name}`, { data: bytes(name), lifetime: lifetimes[at % 3]! }));
      // Each lot leaves another parent with an unwritten row.
      yield write(create(`/${lot}/${names[3 * lot]}/child`));
    },
    seen(machine) {
      const tree = machine.state(treeModule);
      const below = (path: string): unknown => {
        const znode = tree.find(path, 1, []);
        assert(typeof znode !== 'number');
        const { data, cversion, pzxid, ephemeralOwner } = znode;
        return [path, data?.slice(), cversion, pzxid, ephemeralOwner, tree.childPaths(path).map(below)];
      };
      return [below('/'), [...tree.sessions()], [...tree.reapable()], tree.zxid, tree.dataBytes];
    },
  },
  messages: {
    *add(names, queue, machine) {
      const own = { module: 'queues', queue } as const;
      const gate = { isPaused: false, limit: { count: queue, perMs: 1_000 } };
      yield { ...own, kind: 'regulate', settings: SETTINGS, gate };
      for (const [at, name] of names.entries()) {
        const message = {
          ...MESSAGE,
          strand: at % 7,
          priority: at % 2,
          delayMs: at % 3,
          deduplication: name,
        };
        yield { ...own, kind: 'send', invocation: name, messages: [message] };
        if (at % 100 !== 50) continue;
        const { ticks, stamp } = machine.state(queuesModule).store.clock;
        yield { module: 'queues', kind: 'tick', follows: ticks, elapsedMs: 1, seen: stamp, seenAgoMs: 0 };
      }
    },
    seen(machine) {
      const { store } = machine.state(queuesModule);
      assertQueueInvariants(store);
      const parts = Array.from(store.parts.values(), (part) => [
        part.facts,
        part.counts,
        part.room,
        part.order.next(50),
      ]);
      const ids = LOTS.flatMap((lot) => namesOf(lot, 2_000)).map((id) => store.invocations.get(id));
      return structuredClone([
        parts,
        ids,
        store.clock,
        store.highestQueue,
        store.deduplications.nextExpiryMs,
      ]);
    },
  },
  'Consul services': {
    add: (names) =>
      names.map((name) => ({
        module: 'catalogue',
        kind: 'change',
        steps: [setNode(name), setService(name, name), setCheck(name, 'check')],
      })),
    seen(machine) {
      const catalogue = machine.state(catalogueModule);
      const services = catalogue
        .serviceNames()
        .toSorted()
        .map((name) => [catalogue.serviceIndex(name), catalogue.instancesOf(name)]);
      return [catalogue.index, catalogue.nodes(), catalogue.checks(), services];
    },
  },
  users: {
    add: (names) =>
      names.flatMap((user): Command[] => [
        { module: 'auth', kind: 'addUser', user, passwordHash: undefined },
        { module: 'auth', kind: 'addRole', role: user },
        {
          module: 'accessKeys',
          kind: 'addAccessKey',
          key: { id: user, user, sealedSecret: '', createdMs: 1 },
        },
      ]),
    seen(machine) {
      const auth = machine.state(authModule);
      const accounts = LOTS.flatMap((lot) => namesOf(lot, 2_000)).map((name) => [
        auth.user(name),
        auth.role(name),
      ]);
      return [auth.revision, accounts, new Map(machine.state(accessKeysModule).byId)];
    },
  },
  'queues and topics': {
    add: (names) =>
      names.flatMap((name): Command[] => [
        {
          module: 'queueDirectory',
          kind: 'defineQueue',
          id: 0,
          version: 0,
          name,
          definition: DEFINITION,
          wallMs: 1,
        },
        {
          module: 'topicDirectory',
          kind: 'defineTopic',
          name,
          edition: 'a',
          replaces: '',
          definition: DEFINITION,
        },
      ]),
    seen(machine) {
      const { byId, byName, facts } = machine.state(queueDirectoryModule);
      return structuredClone([byId, byName, facts, machine.state(topicDirectoryModule).byName]);
    },
  },
} satisfies Record<string, GrowingState>;

export class GrowingMachine extends MachineUnderTest {
  private readonly state: GrowingState;

  constructor(state: GrowingState) {
    super();
    this.state = state;
    this.run({ module: 'versions', kind: 'raise', version: 5 });
  }

  get seen(): unknown {
    return this.state.seen(this.machine);
  }

  add({ lot, count }: { readonly lot: number; readonly count: number }): this {
    for (const command of this.state.add(namesOf(lot, count), lot, this.machine))
      assert.notEqual(this.run(command)[0]!.kind, 'failure');
    return this;
  }

  /** Writes the image of another machine, and neither prepares nor finishes. */
  receive({ machine }: MachineUnderTest): StateRestore {
    const image = machine.capture();
    const restore = this.machine.beginRestore(image.index);
    for (let piece = image.next(); piece !== undefined; piece = image.next()) restore.write(piece);
    image.close();
    return restore;
  }
}

function namesOf(lot: number, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `name-${lot}-${at}`);
}
