/** Measures what observers cost the leader, and how soon their tree notices and mends a fault. */
import { key, rangeQuery } from '@synod/coordination';
import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { TreeTrials } from '../observers/tree-trials.ts';
import { SimulatedTree } from '../workload/simulated-tree.ts';
import { CalmCluster, type Traffic } from './calm-cluster.ts';
import { fixed, type MeasurementTable, quantile, whole } from './measurement-table.ts';

const OBSERVERS = [0, 20, 1_000];
const REQUESTS = 11;
/** Long enough for a request and all that follows it. Most such spans have no heartbeat. */
const REQUEST_MS = 35;
const IDLE_SECONDS = 5;
const QUERY = rangeQuery({ from: key('k'), to: undefined });

export function measureObservers(protocols: readonly ProtocolUnderTest[]): MeasurementTable {
  return {
    name: 'observers',
    title:
      'Messages that the leader of three members sends and receives. The last three columns show how many milliseconds observers take to react when the follower that feeds them fails or is cut off',
    columns: [
      'protocol',
      'observers',
      'a put',
      'a put at an observer',
      'a read',
      'a read at an observer',
      'an idle second',
      'its bytes',
      'new parent, links closed',
      'new parent, silence',
      'cut off, reports no leader',
    ],
    rows: protocols.flatMap((protocol) => OBSERVERS.map((observers) => measureRow(protocol, observers))),
  };
}

function measureRow(protocol: ProtocolUnderTest, observers: number): string[] {
  const cluster = new CalmCluster({
    protocol,
    members: 3,
    observers,
    seed: 1,
    delayMs: 1,
    modules: [new SimulatedTree()],
  });
  const trials = new TreeTrials(cluster.world);
  trials.settle();
  const atLeader = leaderCosts(cluster, cluster.leader);
  const atObserver = observers === 0 ? undefined : leaderCosts(cluster, cluster.world.observers.at(-1)!);
  const idle = leaderTraffic(cluster, IDLE_SECONDS * 1000);
  const parent = () => {
    trials.settle();
    return trials.above(cluster.world.observers[0]!).at(-1)!;
  };
  const faults = [
    () => trials.orphan(parent(), 'closingLinks'),
    () => trials.orphan(parent(), 'silently'),
    () => trials.cutOff(parent()),
  ];
  return [
    protocol.name,
    whole(observers),
    ...[atLeader.put, atObserver?.put, atLeader.read, atObserver?.read].map((count) => `${count ?? '–'}`),
    fixed(idle.messages / IDLE_SECONDS, 0),
    whole(idle.bytes / IDLE_SECONDS),
    ...faults.map((fault) => (observers === 0 ? '–' : whole(fault()))),
  ];
}

/** The leader's messages for one request at this server. The lower quartile leaves out those that meet periodic messages. */
export function leaderCosts(
  cluster: CalmCluster,
  server: CalmCluster['leader'],
): { put: number; read: number } {
  const cost = (request: () => void): number => {
    const counts = Array.from({ length: REQUESTS }, () => {
      request();
      return leaderTraffic(cluster, REQUEST_MS).messages;
    });
    return quantile(counts, 0.25);
  };
  return {
    put: cost(() => cluster.put(server, () => {})),
    read: cost(() => server.life!.service.range(QUERY, true, { complete: () => {} })),
  };
}

function leaderTraffic({ world, leader: { place } }: CalmCluster, forMs: number): Traffic {
  const traffic = { messages: 0, bytes: 0 };
  world.network.tap = ({ from, to, bytes }) => {
    if (from !== place && to !== place) return;
    traffic.messages++;
    traffic.bytes += bytes.length;
  };
  world.advance(forMs);
  world.network.tap = undefined;
  return traffic;
}
