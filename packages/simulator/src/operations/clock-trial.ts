/** Runs the cluster's clock at every member, while a minority of the wall clocks jumps about. */
import { ClusterClock } from '@synod/coordination/control/cluster-clock.ts';
import { DAY_MS } from '@synod/coordination/files/model/limits.ts';
import { require } from '../model/rule-broken.ts';
import type { OperatedCluster } from './operated-cluster.ts';

const ERRORS_MS = [0, 30, -30, 3650, -3650].map((days) => days * DAY_MS);
const SLACK_MS = 10_000;
const JUMPS = 8;

/** For the end of a world, in which members may be off or cut off. */
export async function tryClocks(cluster: OperatedCluster): Promise<void> {
  const { random } = cluster;
  const voters = cluster.votersOf(undefined);
  // Of two voters, one may be wrong too.
  const wrong = Array.from({ length: voters.length >> 1 }, () => random.pick(voters));
  const jump = (): void => {
    for (const host of cluster.hosts)
      host.wallClockAheadMs = wrong.includes(host) || !voters.includes(host) ? random.pick(ERRORS_MS) : 0;
  };
  jump();
  const running = cluster.serving.map((host) => {
    const { ports } = host.control!;
    const clock = new ClusterClock({ ...ports, voters: () => voters.map(({ id }) => id) });
    cluster.mutant?.clock?.(clock);
    ports.inBackground(clock.compare());
    return { host, ports, clock };
  });
  for (let left = JUMPS; left > 0; left--) {
    await cluster.time.sleep(random.whole(1, 500));
    jump();
    for (const { host, ports, clock } of running.filter(({ host, ports }) => host.control?.ports === ports)) {
      clock.tick();
      const trueMs = ports.wallClockMs() - host.wallClockAheadMs;
      const [passedMs, nowMs] = [clock.passedMs() - trueMs, clock.nowMs() - trueMs];
      const isSafe = clock.passedMs() === 0 || (passedMs < SLACK_MS && nowMs > -SLACK_MS);
      const isExact = passedMs > -SLACK_MS && nowMs < SLACK_MS;
      require(isSafe && (isExact || clock.record === undefined), 'TI1', () =>
        `the time at m${host.place} is off by ${passedMs} ms for expiry, and by ${nowMs} ms for timestamps`);
    }
  }
}
