/** V10 Commands of one connection take effect in order, whatever happens to messages, leaders and the member in between. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OrderedRequests } from '@synod/coordination/service/service-api.ts';
import {
  type FaultKind,
  type Mutant,
  type ProtocolUnderTest,
  paxosUnderTest,
  RuleBroken,
  raftUnderTest,
  World,
} from '@synod/simulator';
import { SeededRandom } from '../../src/random/seeded-random.ts';
import { byEffort } from '../effort.ts';
import { numbersModule, simulatedNumbers } from './numbers-module.ts';

const PROTOCOLS = [raftUnderTest, paxosUnderTest];
const SEEDS = 6;
const FAULTS: readonly FaultKind[] = ['crash', 'pause', 'cut', 'clog', 'network', 'transfer'];
const ISOLATION_MS = 12_000;
const CONNECTIONS = 40;
const COMMANDS_A_CONNECTION = 40;
/** So close behind each other do a connection's commands come that many of them wait for the entry before. */
const PAUSE_MAX_MS = 60;

/** How commands ended, over all connections. */
interface Tally {
  noted: number;
  unknown: number;
  abandoned: number;
  /** Connections whose member was a follower when they were opened. */
  followers: number;
}

/** Opens a connection at some member, which sends its commands without waiting for answers. */
function connect(world: World, connection: number, random: SeededRandom, tally: Tally): void {
  const member = random.pick(world.members);
  const { life } = member;
  if (life === undefined) return;
  if (world.leader() !== member) tally.followers++;
  const requests = life.service.openOrderedRequests();
  let answered = 0;
  let wasLost = false;
  const send = (number: number): void => {
    if (member.life !== life || number > COMMANDS_A_CONNECTION) return;
    requests.submitTo(
      numbersModule,
      { module: 'numbers', kind: 'note', connection, number },
      {
        complete: (answer) => {
          answered++;
          assert.equal(number, answered, 'answers come in the order of the commands');
          if (answer.kind === 'noted') {
            tally.noted++;
            assert.equal(answer.number, number, 'each command has its own answer');
            assert.equal(wasLost, false, 'nothing takes effect behind a command whose outcome is unknown');
          } else if (answer.kind === 'abandoned') tally.abandoned++;
          else {
            wasLost = true;
            // A refused command ends no order by itself, but it would leave a gap in the numbers.
            if (answer.kind === 'serviceFailure' && answer.code === 'tooManyRequests') requests.close();
            else tally.unknown++;
          }
        },
      },
    );
    world.queue.after(random.between(0, PAUSE_MAX_MS), () => send(number + 1));
  };
  send(1);
}

/** @throws RuleBroken when a connection's commands take effect out of order */
function runWorld(seed: number, protocol: ProtocolUnderTest, tally: Tally, mutant?: Mutant): void {
  const world = new World({
    seed,
    protocol,
    clients: 1,
    faults: FAULTS,
    modules: [simulatedNumbers()],
    mutant,
  });
  const random = new SeededRandom(seed, 'connections');
  for (let connection = 1; connection <= CONNECTIONS; connection++)
    world.queue.after(random.between(0, world.shape.faultsMs), () =>
      connect(world, connection, random, tally),
    );
  const isolatedPlace = random.below(world.members.length);
  world.queue.after(random.between(0, world.shape.faultsMs / 2), () => isolate(world, isolatedPlace));
  world.run();
}

/** Cuts a member off until its commands run out of time. */
function isolate({ members, network, queue }: World, place: number): void {
  for (const other of members.keys()) {
    if (other === place) continue;
    network.cut(place, other);
    network.cut(other, place);
    queue.after(ISOLATION_MS, () => {
      network.mend(place, other);
      network.mend(other, place);
    });
  }
}

const nothing = (): Tally => ({ noted: 0, unknown: 0, abandoned: 0, followers: 0 });

for (const protocol of PROTOCOLS)
  test(`V10 commands of one connection take effect in order under faults, on ${protocol.name}`, () => {
    const tally = nothing();
    for (let seed = 1; seed <= byEffort({ short: 3, long: SEEDS }); seed++) runWorld(seed, protocol, tally);
    for (const [what, count] of Object.entries(tally))
      assert.ok(count > 0, `the worlds have all cases: ${what}`);
  });

test('V10 the simulator finds a connection with two entries on their way', () => {
  const twoInFlight: Mutant = {
    name: 'two-entries-in-flight',
    of: 'V10',
    what: 'a connection proposes an entry before it has the results of the last one',
    life: ({ service }) => {
      const open = service.openOrderedRequests.bind(service);
      service.openOrderedRequests = (): OrderedRequests => {
        const both = [open(), open()] as const;
        let next = 0;
        return {
          submitTo: (...request) => both[next++ % 2]!.submitTo(...request),
          close: () => both.forEach((requests) => void requests.close()),
        };
      };
    },
  };
  const isFound = (seed: number): boolean => {
    try {
      runWorld(seed, raftUnderTest, nothing(), twoInFlight);
      return false;
    } catch (error) {
      return error instanceof RuleBroken && error.rule === 'V10';
    }
  };
  assert.ok(
    Array.from({ length: SEEDS }, (_, at) => at + 1).some(isFound),
    `none of ${SEEDS} seeds found it`,
  );
});
