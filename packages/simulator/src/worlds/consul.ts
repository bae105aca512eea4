/** Consul's catalogue: health checks, the sessions and locks that depend on them, and blocking reads (docs/internals/spec/checks.md). */

import { catalogueModule, type StateModule } from '@synod/coordination';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import { SILENT_AFTER_MS, superviseChecks } from '@synod/coordination/catalogue/check-supervision.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { CheckClients, TTL_CHECKS } from '../consul/check-clients.ts';
import { CONSUL_MUTANTS, type ConsulMutant } from '../consul/consul-mutants.ts';
import { ReferenceCatalogue } from '../consul/reference-catalogue.ts';
import { CLOCK_DRIFT_MAX } from '../faults/swarm.ts';
import type { Mutant } from '../members/mutant.ts';
import { require } from '../model/rule-broken.ts';
import { World, type WorldOptions } from '../run/world.ts';
import { PASSING_FAULTS, type WorldKind } from '../run/world-kind.ts';

/** Enough for an election, and for what was on its way. */
const REST_MS = 15_000;

export const consulWorld: WorldKind = {
  mutants: CONSUL_MUTANTS,
  faults: [...PASSING_FAULTS, 'slowDisk'],
  membersMin: 3,
  open(options) {
    const parts = makeParts(options);
    const { world, reference } = parts;
    return {
      world,
      run: () => run(parts, options.seed),
      tally: () => ({ ...reference.tally, operations: reference.history.length - 2 }),
    };
  },
};

interface Parts {
  readonly world: World;
  readonly reference: ReferenceCatalogue;
  readonly clients: CheckClients;
}

function makeParts(options: WorldOptions): Parts {
  const mutant: ConsulMutant | undefined = options.mutant;
  const reference = new ReferenceCatalogue({
    nowMs: () => world.queue.nowMs,
    jumpedMs: () => world.members.reduce((sum, { clock }) => sum + clock.jumpedMs, 0),
    driftMax: 2 * CLOCK_DRIFT_MAX,
  });
  const module: typeof catalogueModule = {
    ...catalogueModule,
    lead: (catalogue, host) => {
      const work = superviseChecks(catalogue, host);
      mutant?.inLeader?.(work);
      return work;
    },
  };
  const world: World = new World({
    ...options,
    members: options.members ?? 3,
    clients: 0,
    errands: false,
    mutant: withoutListOfMembers(mutant),
    modules: [
      {
        module: sessionsModule as unknown as StateModule,
        createReference: () => ({ apply: reference.createSession.bind(reference) }),
      },
      {
        module: batchesModule as unknown as StateModule,
        createReference: ({ keyspace }) => reference.locksIn(keyspace),
      },
      { module: module as unknown as StateModule, createReference: () => reference },
    ],
  });
  return { world, reference, clients: new CheckClients(world, reference, options.seed) };
}

/** These worlds keep no list of members, so the leader would take every member's node for a removed one. */
function withoutListOfMembers(mutant: ConsulMutant | undefined): Mutant {
  return {
    ...(mutant ?? { name: 'consul', of: '', what: '' }),
    machine: (machine) => {
      const catalogue = machine.state(catalogueModule);
      catalogue.nodesOfRemovedMembers = () => [];
      mutant?.inCatalogue?.(catalogue);
      mutant?.machine?.(machine);
    },
  };
}

function run(parts: Parts, seed: number): void {
  const { world, reference, clients } = parts;
  clients.start();
  world.queue.after(world.shape.faultsMs, () => {
    clients.habit = 'steady';
    clients.finding = () => 'passing';
  });
  world.run();
  world.advance(REST_MS);
  const { clientReports } = reference;
  world.advance(3_000);
  require(reference.clientReports === clientReports, 'CK6', () => 'words without news enter the log');
  const sessions = world.settledLeader().machine.state(sessionsModule);
  for (const [id, { endedAt }] of reference.sessions)
    require(Number.isFinite(endedAt) || sessions.has(id), 'CK8', () =>
      `session ${id} ended with a healthy check`);
  clients.habit = 'silent';
  isolateMember(parts, seed % world.members.length);
  for (const id of TTL_CHECKS) {
    const status = reference.checks.get(id)?.status;
    require(status === undefined, status === 'critical' ? 'CK3' : 'CK2', () =>
      `the silent ${id} stays ${status}`);
  }
  for (const { answer } of clients.readers)
    require(answer === reference.history.at(-1), 'CK7', () => `a blocking read still waits with "${answer}"`);
}

/** The member finds its target dead while it is cut off, and comes back with that result. */
function isolateMember({ world, reference, clients }: Parts, place: number): void {
  for (const other of world.members.filter((member) => member.place !== place)) {
    world.network.cut(place, other.place);
    world.network.cut(other.place, place);
  }
  clients.finding = (member) => (member.place === place ? 'critical' : 'warning');
  world.advance(SILENT_AFTER_MS + REST_MS);
  const status = reference.checks.get(world.members[place]!.id)?.status;
  require(status === 'warning', 'CK4', () => `the check of a silent member stays ${status}`);
  world.network.heal();
  clients.finding = () => 'warning';
  world.advance(REST_MS);
}
