/** `node packages/server/bench/postgres/fault-run.ts [MINUTES]`: transfers under a fault every ten seconds, then all checks. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Bank } from '../../interop/postgres/bank.ts';
import { FAULTS } from '../../interop/postgres/faults.ts';
import { PostgresCluster } from '../../interop/postgres/postgres-cluster.ts';

const FAULT_INTERVAL_MS = 10_000;

const minutes = Number(process.argv[2] ?? 10);
if (!(minutes > 0)) throw new Error('the argument is a number of minutes');
const say = (line: string): boolean => process.stdout.write(`${line}\n`);
const cluster = await PostgresCluster.prepare({ isCuttable: true });
try {
  await cluster.start();
  const bank = new Bank(cluster);
  await bank.create();
  const faults = Object.entries(FAULTS);
  const end = performance.now() + minutes * 60_000;
  let count = 0;
  await bank.during(async () => {
    while (performance.now() < end) {
      const [name, fault] = faults[count++ % faults.length]!;
      const interval = sleep(FAULT_INTERVAL_MS);
      await fault(cluster, await cluster.settled());
      const primary = await cluster.start();
      await bank.progress();
      say(`${name}: ${primary.name} is the primary, ${bank.acknowledged.length} transfers`);
      await interval;
    }
  });
  await bank.verify();
  say(
    `${count} faults, ${bank.acknowledged.length} transfers acknowledged, ${bank.errors.length} attempts failed.`,
  );
  say('None is lost, no read was stale, the sum is right, the members are equal, amcheck is clean.');
} finally {
  await cluster.destroy();
}
