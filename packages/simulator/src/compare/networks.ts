/** Measures the availability of three members on each bad network. */
import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { type Availability, measureAvailability } from './availability.ts';
import { BAD_NETWORKS } from './bad-networks.ts';
import { CalmCluster } from './calm-cluster.ts';
import { fixed, type MeasurementTable, quantile, whole } from './measurement-table.ts';

const SEEDS = [1, 2, 3, 4, 5];

export function measureNetworks(protocols: readonly ProtocolUnderTest[]): MeasurementTable {
  const rows = BAD_NETWORKS.flatMap((network) =>
    protocols.map((protocol) => {
      const { title, delayMs } = network;
      const runs = SEEDS.map((seed) =>
        measureAvailability(new CalmCluster({ protocol, members: 3, seed, delayMs }), network),
      );
      return [title, protocol.name, ...cellsOf(runs)];
    }),
  );
  return {
    name: 'networks',
    title: `A settled three-member cluster gets five small puts per second for a minute. Each row is the worst of ${SEEDS.length} runs. Network delays are round-trip times`,
    columns: [
      'network',
      'protocol',
      'puts that succeed, %',
      'median, ms',
      '99 of 100, ms',
      'elections',
      'new leader after, s',
      'copies sent',
      'copies written',
    ],
    rows,
  };
}

function cellsOf(runs: readonly Availability[]): string[] {
  const most = (figure: (run: Availability) => number | undefined): number =>
    Math.max(...runs.map((run) => figure(run) ?? Number.POSITIVE_INFINITY));
  const ifAny = (value: number, digits: number): string =>
    Number.isFinite(value) ? fixed(value, digits) : '–';
  return [
    fixed(Math.min(...runs.map(({ latenciesMs, puts }) => (100 * latenciesMs.length) / puts)), 1),
    whole(most(({ latenciesMs }) => quantile(latenciesMs, 0.5))),
    whole(most(({ latenciesMs }) => quantile(latenciesMs, 0.99))),
    whole(most(({ elections }) => elections)),
    ifAny(most(({ replacedMs }) => replacedMs) / 1000, 1),
    ifAny(
      most(({ copies }) => copies?.sent),
      2,
    ),
    ifAny(
      most(({ copies }) => copies?.written),
      2,
    ),
  ];
}
