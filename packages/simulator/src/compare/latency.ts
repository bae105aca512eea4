/** Measures the latency of a put and of a linearizable read, in one-way delays. */
import { ALL_AFTER, key, rangeQuery } from '@synod/coordination';
import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { CalmCluster } from './calm-cluster.ts';
import { fixed, type MeasurementTable, quantile } from './measurement-table.ts';

const SEED = 1;
/** Long compared with a sync, which takes up to two milliseconds, and short compared with every timer. */
const DELAY_MS = 40;
const SAMPLES = 21;
const LIMIT_MS = 10_000;
/** The pause between two samples, chosen so that they fall at different phases of every timer. */
const GAP_MS = 137;

type Operation = (cluster: CalmCluster, place: number, done: () => void) => void;

const OPERATIONS: readonly (readonly [name: string, operation: Operation])[] = [
  [
    'put',
    (cluster, place, done) =>
      cluster.put(cluster.member(place), (failure) => {
        if (failure === undefined) done();
      }),
  ],
  [
    'linearizable read',
    (cluster, place, done) =>
      cluster.member(place).life!.service.range(EVERYTHING, true, {
        complete: ({ kind }) => {
          if (kind === 'range') done();
        },
      }),
  ],
];

const EVERYTHING = rangeQuery({ from: key('\0'), to: ALL_AFTER });

export function measureLatency(protocols: readonly ProtocolUnderTest[]): MeasurementTable {
  const rows: string[][] = [];
  for (const [name, operation] of OPERATIONS)
    for (const where of ['leader', 'follower'] as const)
      rows.push([
        name,
        where,
        ...protocols.map((protocol) => fixed(medianDelays(protocol, operation, where), 1)),
      ]);
  return {
    name: 'latency',
    title: 'Median time from request to response with three members, in one-way network delays',
    columns: ['operation', 'asked of a', ...protocols.map(({ name }) => name)],
    rows,
  };
}

function medianDelays(
  protocol: ProtocolUnderTest,
  operation: Operation,
  where: 'leader' | 'follower',
): number {
  const cluster = new CalmCluster({ protocol, members: 3, seed: SEED, delayMs: DELAY_MS });
  const leader = cluster.leader.place;
  const place = where === 'leader' ? leader : (leader + 1) % 3;
  const times: number[] = [];
  for (let sample = 0; sample < SAMPLES; sample++) {
    let isDone = false;
    operation(cluster, place, () => (isDone = true));
    times.push(cluster.inDelays(cluster.until(() => isDone, LIMIT_MS)));
    cluster.world.advance(GAP_MS);
  }
  return quantile(times, 0.5);
}
