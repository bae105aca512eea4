/**
 * What health checks and blocking queries cost three members (docs/benchmarks.md). Needs Linux.
 * `node packages/lab/bench/consul/main.ts [checks] [queries] [--count 10000] [--seconds 60]`
 */
import { parseArgs } from 'node:util';
import { measureChecks } from './checks.ts';
import { ConsulMembers } from './members.ts';
import { KEY, measureQueries, SERVICE } from './queries.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { count: { type: 'string', default: '10000' }, seconds: { type: 'string', default: '60' } },
});
const [count, seconds] = [Number(values.count), Number(values.seconds)];
const PARTS: Readonly<Record<string, readonly ((members: ConsulMembers) => AsyncIterable<string>)[]>> = {
  checks: [(members) => measureChecks(members, { count, seconds })],
  queries: [KEY, SERVICE].map((subject) => (members) => measureQueries(members, subject, count)),
};
const chosen = positionals.length > 0 ? positionals : Object.keys(PARTS);
if (!(Number.isInteger(count) && count > 0 && seconds > 0 && chosen.every((name) => name in PARTS))) {
  process.stderr.write('The parts are checks and queries. --count and --seconds take numbers above 0.\n');
  process.exit(2);
}

// New members for each part, so that none uses memory that another one has left.
for (const measure of chosen.flatMap((name) => PARTS[name]!)) {
  const members = await ConsulMembers.start();
  try {
    for await (const line of measure(members)) process.stdout.write(`${line}\n`);
  } finally {
    await members.end();
  }
}
