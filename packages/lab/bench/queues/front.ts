/** What HTTP, JSON and signatures cost, and what a client of the keys notices of them. */
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@synod/sdk';
import type { QueueCluster } from '../../interop/queues/cluster.ts';
import type { Rate } from '../comparison/rate.ts';
import { PutProbe } from '../put-probe.ts';
import { median, QueueLoad, runLoops } from './load.ts';

const ALONE_MS = 1_000;
const VALUE = 'x'.repeat(256);

interface Sample {
  readonly title: string;
  readonly rate: Rate | undefined;
  readonly putsMs: readonly number[];
}

/** The loads take turns, after one round that warms up. Puts are one of them, to show what any full load does. */
export async function measureFront(
  members: QueueCluster,
  { count, rounds }: Record<'count' | 'rounds', number>,
): Promise<string[]> {
  const load = await QueueLoad.open(members);
  await using synod = await connect(members.cluster.endpoints);
  await using probe = await PutProbe.start(members.cluster.endpoints);
  const samples: Sample[] = [];
  for (let round = -1; round < rounds; round++) {
    const measure = async (title: string, work: Promise<Rate | undefined>): Promise<void> => {
      const putsMs = await probe.during(work);
      if (round >= 0) samples.push({ title, rate: await work, putsMs });
    };
    await measure('no load', delay(ALONE_MS, undefined));
    await measure(
      'puts',
      runLoops(members, { count, each: 1 }, () => synod.put('load', VALUE)),
    );
    await measure('unsigned sends', load.send(count));
    await measure('unsigned sends, refused before the log', load.sendNowhere(count));
    load.key = await members.addAccessKey();
    await measure('signed sends', load.send(count));
    await measure('signed sends, refused before the log', load.sendNowhere(count));
    await members.deleteAccessKey();
    load.key = undefined;
  }
  return Array.from(
    Map.groupBy(samples, ({ title }) => title),
    ([title, own]) => `${title}: ${summaryOf(own)}`,
  );
}

function summaryOf(samples: readonly Sample[]): string {
  const times = samples.flatMap(({ putsMs }) => putsMs).sort((one, other) => one - other);
  const percentiles = [50, 99].map(
    (percent) => `p${percent} ${times[Math.floor((percent * times.length) / 100)]!.toFixed(1)} ms`,
  );
  const costs = samples.flatMap(({ rate }) => rate?.cpuMicroseconds ?? []);
  const cost = costs.length === 0 ? '' : `${median(costs)} µs of processor each; `;
  return `${cost}a put beside it: ${percentiles.join(', ')}`;
}
