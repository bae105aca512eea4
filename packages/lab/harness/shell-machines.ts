/** Machines in network namespaces, driven by shell commands as an operator types them. For a process that `UNSHARE` has started. */
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { eventually } from '@synod/network/test/until.ts';
import { connectToHub, createHub, shell } from './namespaces.ts';
import { HASHICORP_PROGRAMS, SYNOD_JS } from './paths.ts';

/** The hub has its own /run, so nothing stays behind. */
const PROGRAMS = '/run/bin';

export class ShellMachine {
  readonly name: string;
  readonly address: string;
  readonly directory: string;

  constructor(name: string, number: number) {
    this.name = name;
    this.address = `10.77.0.${number}`;
    this.directory = `/run/${name}`;
    mkdirSync(this.directory);
    connectToHub(name, this.address);
  }

  /** Resolves to the output. Rejects if the script fails. */
  async run(script: string): Promise<string> {
    const { stdout } = await promisify(execFile)('ip', this.words(script), {
      ...this.place,
      timeout: 60_000,
    });
    return stdout.trim();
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
  start(command: string) {
    const log = openSync(`${this.directory}/log`, 'a');
    return spawn('ip', this.words(`exec ${command}`), { ...this.place, stdio: ['ignore', log, log] });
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

  private words(script: string): string[] {
    return ['netns', 'exec', this.name, 'sh', '-ec', script];
  }

  private get place() {
    return {
      cwd: this.directory,
      env: { HOME: this.directory, PATH: `${PROGRAMS}:${HASHICORP_PROGRAMS}:${process.env['PATH']}` },
    };
  }
}

/** Creates the hub, and three members by `synod init` and `synod join`. */
export async function threeJoinedMembers(flags: string) {
  createHub();
  mkdirSync(PROGRAMS);
  writeFileSync(`${PROGRAMS}/synod`, `#!/bin/sh\nexec '${process.execPath}' '${SYNOD_JS}' "$@"\n`, {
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
