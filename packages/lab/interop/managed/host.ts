/** A host on the hub, with its own /var/lib and home. The working directory of this process is the prefix of the installed package. */
import { execFile, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { connectToHub } from '../../harness/namespaces.ts';
import { CACHE, pythonPackages } from '../../harness/paths.ts';
import { CONSUL_PROGRAMS } from './suites.ts';

export class Host {
  readonly name: string;
  readonly address: string;
  readonly home: string;

  constructor(number: number) {
    this.name = `host${number}`;
    this.address = `10.77.0.${number}`;
    this.home = resolve(this.name);
    mkdirSync(join(this.home, 'var-lib'), { recursive: true });
    connectToHub(this.name, this.address);
  }

  /** Resolves to the output, and rejects if the script fails. */
  async run(script: string, { network = this.name } = {}): Promise<string> {
    const running = promisify(execFile)('ip', wordsFor(script, { network }), {
      ...this.place,
      timeout: 120_000,
    });
    running.child.stdin!.end();
    return (await running).stdout;
  }

  /** Leaves the command running. Resolves to the first match in its output. */
  start(command: string, awaited: RegExp, { network = this.name } = {}): Promise<string> {
    const child = spawn('ip', wordsFor(command, { network }), this.place);
    let output = '';
    return new Promise((done, fail) => {
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (chunk) => {
          output += chunk;
          const match = awaited.exec(output);
          if (match !== null) done(match[0]);
        });
      child.on('close', () => fail(new Error(`${command} has ended:\n${output}`)));
    });
  }

  private get place() {
    const env = {
      HOME: this.home,
      PATH: [resolve('bin'), dirname(process.execPath), CONSUL_PROGRAMS, process.env['PATH']].join(delimiter),
      NODE_PATH: join(CACHE, 'node_modules'),
      PYTHONPATH: pythonPackages('managed'),
      AWS_EC2_METADATA_DISABLED: 'true',
    };
    return { cwd: this.home, env };
  }
}

function wordsFor(script: string, { network }: { network: string }): string[] {
  const bash = ['bash', '--norc', '-e', '-o', 'pipefail', '-c', `mount --bind var-lib /var/lib\n${script}`];
  return ['netns', 'exec', network, 'unshare', '--mount', ...bash];
}
