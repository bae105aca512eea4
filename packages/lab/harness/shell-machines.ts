/** Machines in network namespaces, driven by shell commands as an operator types them. For a process that `UNSHARE` has started. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { eventually, until } from '@synod/network/test/until.ts';
import { connectToHub, createHub, shell } from './namespaces.ts';
import { HASHICORP_PROGRAMS, SYNOD_JS } from './paths.ts';

/** The hub has its own /run, so nothing stays behind. */
const PROGRAMS = '/run/bin';

/** It has its own home, which is its working directory, and its own /var/lib. */
export class ShellMachine {
  readonly name: string;
  readonly address: string;
  readonly directory: string;
  private readonly environment: NodeJS.ProcessEnv;

  constructor(name: string, number: number, { parent = '/run', environment = {} } = {}) {
    this.name = name;
    this.address = `10.77.0.${number}`;
    this.directory = `${parent}/${name}`;
    this.environment = {
      HOME: this.directory,
      PATH: `${PROGRAMS}:${HASHICORP_PROGRAMS}:${process.env['PATH']}`,
      ...environment,
    };
    mkdirSync(`${this.directory}/var-lib`, { recursive: true });
    this.write('log', '');
    connectToHub(name, this.address);
  }

  /** Resolves to the output. Rejects if the script fails. */
  async run(script: string, { network = this.name } = {}): Promise<string> {
    const running = promisify(execFile)('ip', wordsFor(script, network), { ...this.place, timeout: 120_000 });
    running.child.stdin!.end();
    return (await running).stdout.trim();
  }

  /** With root's credentials, on a member's machine. */
  admin(script: string): Promise<string> {
    return this.run(`. data/admin.env; ${script}`);
  }

  /** Repeats the script until its output matches. */
  async shows(script: string, expected: RegExp): Promise<void> {
    const attempt = async (): Promise<true> => {
      const output = await this.run(script);
      if (!expected.test(output)) throw new Error(`${output}\n${this.log.slice(-3_000)}`);
      return true;
    };
    await eventually(`${script} on ${this.name} shows ${expected}`, attempt, { everyMs: 200 });
  }

  /** In the background. Its output goes to the file `log`. */
  start(command: string, { network = this.name } = {}) {
    const log = openSync(`${this.directory}/log`, 'a');
    return spawn('ip', wordsFor(`exec ${command}`, network), { ...this.place, stdio: ['ignore', log, log] });
  }

  /** Leaves the command running. Resolves to the first match in its output. */
  async startUntil(command: string, awaited: RegExp, { network = this.name } = {}): Promise<string> {
    const earlier = this.log.length;
    const child = this.start(command, { network });
    const match = () => awaited.exec(this.log.slice(earlier))?.[0];
    await until(command, () => match() !== undefined || child.exitCode !== null, {
      withinMs: 300_000,
      everyMs: 200,
    });
    return match() ?? assert.fail(`${command} has ended:\n${this.log}`);
  }

  get log(): string {
    return readFileSync(`${this.directory}/log`, 'utf8');
  }

  write(file: string, content: string): void {
    writeFileSync(`${this.directory}/${file}`, content);
  }

  setLink(state: 'up' | 'down'): void {
    shell(`ip link set to-${this.name} ${state}`);
  }

  private get place() {
    return { cwd: this.directory, env: this.environment };
  }
}

/** `ip netns exec` also makes a namespace for mounts. */
function wordsFor(script: string, network: string): string[] {
  return [
    'netns',
    'exec',
    network,
    'bash',
    '--norc',
    '-eo',
    'pipefail',
    '-c',
    `mount --bind var-lib /var/lib\n${script}`,
  ];
}

/** Creates the hub, and three members by `synod init` and `synod join`. */
export async function threeJoinedMembers(flags: string, program = SYNOD_JS) {
  createHub();
  mkdirSync(PROGRAMS);
  writeFileSync(`${PROGRAMS}/synod`, `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, {
    mode: 0o755,
  });
  const machines = [1, 2, 3].map((number) => new ShellMachine(`m${number}`, number));
  const first = machines[0]!;
  const members = [];
  for (const machine of machines) {
    const how = machine === first ? `init ${flags}` : `join ${await first.admin('synod token create')}`;
    const command = `synod ${how} --name ${machine.name} --address ${machine.address} --data-dir data`;
    members.push({ machine, command, child: machine.start(command) });
    await machine.shows(`curl -sk https://${machine.address}:2379/health || true`, /true/);
    await first.shows('. data/admin.env; synod member list', new RegExp(`${machine.name},.*false`));
  }
  return { first, members };
}
