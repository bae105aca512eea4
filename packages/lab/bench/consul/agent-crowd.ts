/** Runs many agents in this process, each with its own credential and connections. Arguments: the token, and how many. */
import { existsSync } from 'node:fs';
import { until } from '@synod/network/test/until.ts';
import { runCommandLine } from '../../../server/src/cli/command-line.ts';

const [token, count] = process.argv.slice(2);
const noPorts = ['http', 'dns', 'etcd', 'postgres', 'sqs', 's3', 'webdav'].map(
  (name) => `--${name}-port=off`,
);
process.setMaxListeners(0);
for (let number = 1; number <= Number(count); number++) {
  const name = `agent-${number}`;
  void runCommandLine([
    '',
    '',
    'agent',
    token!,
    `--name=${name}`,
    `--data-dir=${name}`,
    '--config-file=web.json',
    ...noPorts,
  ]);
  if (number % 10 === 0) await until(`${name} has enrolled`, () => existsSync(name));
}
