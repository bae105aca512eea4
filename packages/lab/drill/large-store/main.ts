/** `npm run drill:large-store`: takes a cluster with very many keys through the moments that touch its whole store. */
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { builtAs } from '../../bench/keys/all-scenarios.ts';
import { table } from '../../bench/overload/usage.ts';
import { buildPackage } from '../../harness/install.ts';
import { wholeNumber } from '../../harness/whole-number.ts';
import type { PhaseRecord } from './phase-record.ts';
import { drill } from './phases.ts';

const HOLD_MS_MAX = 200;
/** The first run has so many times fewer keys. */
const SCALE = 10;
/** Time and memory for each key may grow by this factor from the first run to the second. */
const GROWTH_MAX = 2;

const { keys, consensus, program } = new Command('npm run drill:large-store --')
  .description(
    'Three members go through a kill, a replacement, a compaction and a backup under load: first with a tenth of the keys, then with all. Needs Linux.',
  )
  .option('--keys <count>', 'keys of the second run', wholeNumber, 10_000_000)
  .addOption(new Option('--consensus <protocol>', 'the protocol').choices(['raft', 'paxos']).default('raft'))
  .option('--program <synod.js>', 'a build of Synod (default: builds this one)')
  .parse()
  .opts<{ keys: number; consensus: string; program?: string }>();

const built = builtAs(consensus === 'paxos' ? 'synod-paxos' : 'synod', program ?? buildPackage());
const probe = `--import=${join(import.meta.dirname, '../../bench/overload/hold-probe.ts')}`;
const target = { ...built, leadingArguments: [probe, ...built.leadingArguments] };
const stopped = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stopped.abort());

const faults: string[] = [];
const smaller = await run(Math.ceil(keys / SCALE));
if (!stopped.signal.aborted) await run(keys, smaller);
process.stdout.write(faults.length === 0 ? 'Everything holds.\n' : `Failed:\n- ${faults.join('\n- ')}\n`);
// After a failure, a client may still wait for a member.
process.exit(faults.length === 0 ? 0 : 1);

/** Prints the table of one size, and notes its faults. */
async function run(count: number, before: readonly PhaseRecord[] = []): Promise<PhaseRecord[]> {
  const title = `${count.toLocaleString('en-US')} keys`;
  const records: PhaseRecord[] = [];
  await drill({ target, keys: count, signal: stopped.signal }, (record) => {
    records.push(record);
    process.stderr.write(`${title}: ${record.name} took ${record.seconds.toFixed(1)} s\n`);
  }).catch((error: Error) => faults.push(`${title}: ${error.message}`));
  const rows = records.map((record, at) => {
    const growth = (figure: 'seconds' | 'peakMib'): number =>
      record[figure] / SCALE / (before[at]?.[figure] ?? Number.NaN);
    const growths = { time: growth('seconds'), memory: growth('peakMib') };
    faults.push(...faultsOf(record, growths).map((fault) => `${title}, ${record.name}: ${fault}`));
    return [
      record.name,
      record.seconds.toFixed(1),
      record.peakMib.toFixed(0),
      ...Object.values(growths).map((factor) => (Number.isNaN(factor) ? '' : factor.toFixed(2))),
      Array.from(record.holdsMs, ([member, ms]) => `${member} ${ms}`).join(', '),
      `${record.elections}`,
      record.puts === undefined ? '' : `${record.puts.acknowledged}, ${record.puts.failed}`,
    ];
  });
  const head = [`${title}, ${consensus}`, 's', 'peak, MiB', 'time a key, ×', 'memory a key, ×'];
  const tail = ['longest hold, ms', 'elections', 'puts done, failed'];
  process.stdout.write(`\n${table([[...head, ...tail], ...rows])}\n`);
  return records;
}

function faultsOf(record: PhaseRecord, growths: Readonly<Record<string, number>>): string[] {
  const found: string[] = [];
  for (const [member, ms] of record.holdsMs)
    if (ms > HOLD_MS_MAX) found.push(`${member} was held for ${ms} ms`);
  for (const [figure, factor] of Object.entries(growths))
    if (factor > GROWTH_MAX) found.push(`the ${figure} for each key grew ${factor.toFixed(2)} times`);
  if (record.elections > 0 && !record.mayElect) found.push('there was an election');
  if (record.puts?.acknowledged === 0) found.push('no put of the load was acknowledged');
  return found;
}
