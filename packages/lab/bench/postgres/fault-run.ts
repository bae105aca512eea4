/** `node packages/lab/bench/postgres/fault-run.ts [MINUTES]`: transfers under a fault every ten seconds, then all checks. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Bank } from '../../interop/postgres/bank.ts';
import { PostgresCluster } from '../../interop/postgres/cluster.ts';
import { FAULTS } from '../../interop/postgres/faults.ts';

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
  const count = Math.ceil((minutes * 60_000) / FAULT_INTERVAL_MS);
  const startMs = performance.now();
  const seconds = (): number => Math.round((performance.now() - startMs) / 1000);
  await bank.during(async () => {
    // A fault waits for transfers to go on, but not for the last victim to recover. A late one does not delay the rest.
    for (let at = 0; at < count; at++) {
      const [name, fault] = faults[at % faults.length]!;
      const primary = await cluster.primary();
      say(`${seconds()} s, ${bank.acknowledged.length} transfers, ${primary.name} leads: ${name}`);
      await fault(cluster, primary);
      cluster.spawn();
      await bank.progress();
      await sleep(Math.max(0, startMs + (at + 1) * FAULT_INTERVAL_MS - performance.now()));
    }
  });
  const duration = seconds();
  await bank.verify();
  say(
    `${count} faults in ${duration} s, ${bank.acknowledged.length} transfers acknowledged, ${bank.errors.length} attempts failed.`,
  );
  say('None is lost, no read was stale, the sum is right, the members are equal, amcheck is clean.');
} finally {
  await cluster.destroy();
}
