/** Types the manual's lines into bash, with the drill's names, addresses and paths in the place of the examples. */
import { execFile } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { clientVariables } from '../harness/everything-on.ts';
import { postgresUrl } from '../harness/stores/rows.ts';
import type { Machine } from './machine.ts';
import type { Site } from './site.ts';

export interface Place {
  /** Where the lines are typed. */
  readonly on: Machine;
  /** The example's member that is this machine, if it is not the one of the same name. The two swap their names. */
  readonly as?: string;
  /** Further examples, and what stands for each. */
  readonly words?: Readonly<Record<string, string>>;
  /** For each line. Default: three minutes. */
  readonly timeoutMs?: number;
  /** Called for a line that is a comment. */
  readonly onComment?: (line: string) => Promise<unknown> | undefined;
}

export interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

const COMMAND_TIMEOUT_MS = 180_000;
/** The failures after which docs/operate/members.md says to try again. */
const REPEATED = /etcdserver: unhealthy cluster($|\.)|in sync with leader/m;
const REPEATS_MAX = 30;
const MEMBER_ID = /\b[0-9a-f]{16}\b/;
/** Nothing may reach a real address or path. */
const EXAMPLE = /(?:\w+:\/\/)?\d+\.\d+\.\d+\.\d+(?::\d+)?|\w+:\/\/\S+|(?<=[\s=]|^)\/[\w./-]+|\bm\d\b/;

export class Operator {
  private readonly site: Site;

  constructor(site: Site) {
    this.site = site;
  }

  /** Each line must succeed. Resolves to their output. */
  async follow(lines: readonly string[], place: Place): Promise<string> {
    let output = '';
    for (const line of lines) {
      if (line.startsWith('#')) await place.onComment?.(line);
      else if (/^systemctl (start|stop) synod$/.test(line)) await this.systemctl(line, place.on);
      else if (/^synod (init|join) /.test(line)) await this.runMember(line, place);
      else output += await this.succeed(line, place);
    }
    return output;
  }

  /** Runs one line, which may fail. */
  async attempt(line: string, place: Place): Promise<Ran> {
    const command = await this.translate(line, place);
    const { directory, say } = this.site.plan;
    const startedMs = performance.now();
    const ran = await this.shell(command, place.on, place.timeoutMs);
    const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
    say(
      `${place.on.name}$ ${command.replaceAll(directory, '…')}  (${ran.code === 0 ? '' : `code ${ran.code}, `}${seconds} s)`,
    );
    appendFileSync(
      join(directory, 'commands.log'),
      `${new Date().toISOString()} ${place.on.name}$ ${command}\n${ran.stderr}${ran.stdout}\n`,
    );
    for (const machine of this.site.machines) machine.checkRuns();
    return ran;
  }

  private async succeed(line: string, place: Place): Promise<string> {
    for (let repeats = 0; ; repeats++) {
      const { code, stdout, stderr } = await this.attempt(line, place);
      if (code === 0) {
        // "Put the printed variables into synod.env."
        for (const [, name, value] of stdout.matchAll(/^ETCD_(\w+)="(.*)"$/gm))
          place.on.settings[name!.toLowerCase().replaceAll('_', '-')] = value!;
        return stdout;
      }
      if (!REPEATED.test(stderr) || repeats === REPEATS_MAX) throw new Error(`${line}\n${stderr}${stdout}`);
      await sleep(1_000);
    }
  }

  private systemctl(line: string, machine: Machine): Promise<void> {
    this.site.plan.say(`${machine.name}$ ${line}`);
    return line.includes('start') ? machine.start() : machine.stop();
  }

  private async runMember(line: string, place: Place): Promise<void> {
    const { on } = place;
    const { directory, say } = this.site.plan;
    const command = await this.translate(line, place);
    say(`${on.name}$ ${command.replaceAll(directory, '…').replace(/synod1\.\S+/, 'TOKEN')}`);
    on.command = command.split(' ').slice(1);
    await on.start();
  }

  private async translate(line: string, place: Place): Promise<string> {
    const words = { ...place.words };
    const exampleId = MEMBER_ID.exec(line)?.[0];
    if (exampleId !== undefined) words[exampleId] = await this.idOf(place.on);
    const patterns = [...Object.keys(words).map((word) => word.replace(/\W/g, '\\$&')), EXAMPLE.source];
    return line.replace(
      new RegExp(patterns.join('|'), 'g'),
      (example) => words[example] ?? this.standIn(example, place),
    );
  }

  private standIn(example: string, { on, as = on.name }: Place): string {
    if (example.startsWith('/')) return on.path(example);
    const [, number, port] = /^(?:m|(?:https?:\/\/)?10\.0\.0\.)(\d)(?::(2379|2380))?$/.exec(example) ?? [];
    const name = { [on.name]: as, [as]: on.name }[`m${number}`] ?? `m${number}`;
    const machine = this.site.machines.find((one) => one.name === name);
    if (machine === undefined || (port === undefined && !example.startsWith('m')))
      throw new Error(`the drill has nothing to put in the place of ${example}`);
    return port === undefined ? machine.name : port === '2379' ? machine.clientUrl : machine.peerUrl;
  }

  private async idOf(machine: Machine): Promise<string> {
    const { stdout, stderr } = await this.shell('synod member list', machine);
    const line = stdout.split('\n').find((one) => one.includes(`${machine.peerUrl},`));
    if (line === undefined) throw new Error(`${machine.name} is not listed:\n${stderr}${stdout}`);
    return line.split(',')[0]!;
  }

  private credentials(command: string, machine: Machine): Record<string, string> {
    const { access, serving, plan } = this.site;
    // Bash sources this file before the command.
    if (plan.isManaged) return { BASH_ENV: (machine.isExpected ? machine : serving[0]!).adminFile };
    return {
      ...clientVariables(access),
      ...(!command.includes('--endpoints') && {
        ETCDCTL_ENDPOINTS: serving.map(({ clientUrl }) => clientUrl).join(),
      }),
      DATABASE_URL: postgresUrl(
        serving.map(({ addresses }) => addresses),
        access,
      ),
    };
  }

  private shell(command: string, machine: Machine, timeout = COMMAND_TIMEOUT_MS): Promise<Ran> {
    const env = {
      PATH: [machine.path('/usr/local/bin'), dirname(process.execPath), process.env['PATH']].join(delimiter),
      ...this.credentials(command, machine),
    };
    const options = { env, cwd: this.site.plan.directory, timeout };
    return new Promise((resolve) => {
      const child = execFile(
        'bash',
        ['--norc', '-e', '-o', 'pipefail', '-c', command],
        options,
        (error, stdout, stderr) =>
          resolve({ code: error === null && !child.killed ? 0 : child.exitCode || 1, stdout, stderr }),
      );
      child.stdin!.end();
    });
  }
}
