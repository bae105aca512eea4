/** What a start loads and runs. See docs/internals/start-up.md. */
import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { scratchDirectory } from '../../../runtime/test/scratch-directory.ts';
import { ready } from '../../../server/test/cli/ready-member.ts';
import { freeBasePort, SynodProcess } from '../../../server/test/cli/synod-process.ts';
import type { CostRow, Meter } from '../row.ts';
import { numbers, servedMember } from './served-member.ts';

interface Script {
  readonly url: string;
  readonly functions: readonly { readonly ranges: readonly { readonly count: number }[] }[];
}

const SOURCE = /^file:.*\/packages\/[a-z]+\/src\//;

/** @param start begins the process, and lets it end */
const ofProcess = (
  name: string,
  start: (meter: Meter, environment: Record<string, string>) => Promise<SynodProcess>,
): CostRow => ({
  name: `start: ${name}`,
  of: 'other variables of the environment',
  n: 10,
  async run(n, meter) {
    const directory = scratchDirectory(meter);
    const others = Object.fromEntries(numbers(n).map((at) => [`OTHER_${at}`, '']));
    const { ended } = await start(meter, { ...others, NODE_V8_COVERAGE: directory });
    assert.equal((await ended).code, 0);
    // Each thread of each process writes a file.
    const scripts = globSync(join(directory, '*.json'))
      .flatMap((file) => JSON.parse(readFileSync(file, 'utf8')).result as Script[])
      .filter(({ url }) => SOURCE.test(url));
    const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0);
    const ranges = scripts.flatMap(({ functions }) => functions.flatMap((one) => one.ranges));
    meter.note('steps', sum(ranges.map(({ count }) => count)));
    meter.note('bytes of source', sum(scripts.map(({ url }) => statSync(new URL(url)).size)));
  },
});

export const ROWS: readonly CostRow[] = [
  ofProcess('a new member', async (meter, environment) => {
    const { member } = await ready(meter, environment);
    member.child.kill('SIGTERM');
    return member;
  }),
  ofProcess('a client command', async (meter, environment) => {
    const { member } = await servedMember(meter);
    const endpoint = `127.0.0.1:${member.running!.clientPorts[0]}`;
    return new SynodProcess(meter, ['get', 'key', `--endpoints=${endpoint}`], environment);
  }),
  ofProcess('synod dev with one member', async (meter, environment) => {
    const options = [
      '--members=1',
      `--base-port=${await freeBasePort(1)}`,
      `--data-dir=${scratchDirectory(meter)}`,
    ];
    const cluster = new SynodProcess(meter, ['dev', ...options], environment);
    await cluster.line(/^The cluster is ready/);
    cluster.child.kill('SIGINT');
    return cluster;
  }),
];
