/** The unit of a member or an agent: which program it runs, and whether that runs. All throw CommandFailure. */
import { execFile } from 'node:child_process';
import { chmodSync, existsSync, globSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import { commandText, commandWords } from '../managed/unit-words.ts';

/** The words before the subcommand: Node with its options, if the unit names it, and the file of `synod`. */
export type Program = readonly string[];

export interface UnitState {
  /** It changes at each start. */
  readonly invocation: string;
  readonly isReady: boolean;
  /** Its process has ended, or never began. */
  readonly isDown: boolean;
  /** It is down, and has not failed. */
  readonly isStopped: boolean;
}

const run = promisify(execFile);
/** The program, and the rest from the subcommand on. A backslash continues the line. */
const START_LINE = /^ExecStart=(.+?) (?:\s|\\)*((?:start|init|join|agent)(?: (?:\\\r?\n|.)*)?)$/m;
const NOTE = '# `synod upgrade rollback` goes to: ';
const LOG_LINES = 12;
const BY_HAND = 'Follow "By hand" in docs/operate/upgrade.md';

export class SystemdUnit {
  readonly name: string;
  readonly program: Program;
  /** What the last `synod upgrade` has noted. */
  readonly former: Program | undefined;
  /** Undefined: the command line has none. */
  readonly dataDirectory: string | undefined;
  /** Of the member, if its command line or its files of variables have one. */
  readonly memberName: string | undefined;
  private readonly path: string;
  /** The file as it was found, without the note. */
  private readonly text: string;

  /** Undefined: the directory has no such unit. */
  static open(directory: string, name: string): SystemdUnit | undefined {
    const path = join(directory, name);
    if (!existsSync(path)) return undefined;
    // The last file that sets the command counts, as after `systemctl edit`.
    const overrides = globSync('*.conf', { cwd: `${path}.d` }).sort();
    const paths = [path, ...overrides.map((file) => join(`${path}.d`, file))];
    const last = paths.findLast((one) => /^ExecStart=\S/m.test(readFileSync(one, 'utf8')));
    return new SystemdUnit(name, realpathSync(last ?? path));
  }

  private constructor(name: string, path: string) {
    const lines = readFileSync(path, 'utf8').split('\n');
    const note = lines.find((line) => line.startsWith(NOTE));
    this.name = name;
    this.path = path;
    this.text = lines.filter((line) => line !== note).join('\n');
    const [, program = '', rest = ''] = START_LINE.exec(this.text) ?? [];
    this.program = commandWords(program);
    this.former = note === undefined ? undefined : commandWords(note.slice(NOTE.length));
    const words = commandWords(rest).flatMap((word) => word.split(/(?<=^--[\w-]+)=/));
    const flag = (wanted: string) => words.find((_, at) => words[at - 1] === `--${wanted}`);
    this.dataDirectory = flag('data-dir');
    this.memberName = flag('name') ?? variablesOf(this.text)['ETCD_NAME'];
    const runner = this.program.length === 1 ? /^synod(\.js)?$/ : /^node/;
    if (!runner.test(basename(this.program[0] ?? '')))
      throw new CommandFailure(
        EXIT_FAILED,
        `the ExecStart of ${path} runs neither Node nor synod. ${BY_HAND}`,
      );
  }

  async state(): Promise<UnitState> {
    const shown = await systemctl('show', this.name, '--property=InvocationID,SubState');
    const property = (name: string): string => new RegExp(`^${name}=(.*)`, 'm').exec(shown)?.[1] ?? '';
    const state = property('SubState');
    return {
      invocation: property('InvocationID'),
      isReady: state === 'running',
      isDown: /^(auto-restart|failed|dead)/.test(state),
      isStopped: state === 'dead',
    };
  }

  /** Resolves to the last invocation before it. systemd goes on with the restart even if this command is killed. */
  async restartWith(program: Program, former: Program | undefined): Promise<string> {
    const [, written] = START_LINE.exec(this.text)!;
    const note = former === undefined ? '' : `${NOTE}${commandText(former)}\n`;
    const text = this.text
      .replaceAll(`ExecStart=${written} `, () => `${note}ExecStart=${commandText(program)} `)
      .replaceAll(`ExecReload=${written} `, () => `ExecReload=${commandText(program)} `);
    try {
      const { mode } = statSync(this.path);
      writeWhole(this.path, text);
      chmodSync(this.path, mode);
    } catch (error) {
      throw new CommandFailure(EXIT_FAILED, `${(error as Error).message}. Run this command as root`);
    }
    await systemctl('daemon-reload');
    const { invocation } = await this.state();
    await systemctl('restart', '--no-block', this.name);
    return invocation;
  }

  /** The last lines of one start. Empty if there is no journal. */
  async logOf({ invocation }: UnitState): Promise<string> {
    const words = [
      '--no-pager',
      '--output=cat',
      `--lines=${LOG_LINES}`,
      `_SYSTEMD_INVOCATION_ID=${invocation}`,
    ];
    // The log only adds to a message.
    return (await run('journalctl', words).catch(() => undefined))?.stdout.trimEnd() ?? '';
  }
}

/** A link such as /opt/synod may lead to another release later. An archive's `bin/synod` is a script, and stands for what it runs. */
export function withoutLinks(program: Program): Program {
  if (!existsSync(program.at(-1)!)) return program;
  const file = realpathSync(program.at(-1)!);
  const node = join(file, '../../node/bin/node');
  return file.endsWith('/bin/synod') && existsSync(node)
    ? [node, ...program.slice(1, -1), join(file, '../../dist/synod.js')]
    : program.with(-1, file);
}

export function isSameProgram(one: Program, other: Program): boolean {
  return withoutLinks(one).at(-1) === withoutLinks(other).at(-1);
}

/** Such as 0.11.0. */
export async function releaseOfProgram([command, ...words]: Program): Promise<string> {
  try {
    return JSON.parse((await run(command!, [...words, 'version', '--json'])).stdout).synod;
  } catch (error) {
    throw new CommandFailure(
      EXIT_FAILED,
      `${words.at(-1) ?? command} does not run. Install that release again, or name its \`synod\` with --to. The cause: ${(error as Error).message.trim()}`,
    );
  }
}

/** From the files that a unit names. */
function variablesOf(unit: string): Record<string, string | undefined> {
  const paths = [...unit.matchAll(/^EnvironmentFile=-?(.+)/gm)].map(([, path]) => path!);
  return Object.assign({}, ...paths.filter(existsSync).map((path) => parseEnv(readFileSync(path, 'utf8'))));
}

async function systemctl(...words: string[]): Promise<string> {
  try {
    return (await run('systemctl', words)).stdout;
  } catch (error) {
    const { stderr, message } = error as Error & { readonly stderr?: string };
    throw new CommandFailure(
      EXIT_FAILED,
      `systemctl ${words[0]} failed (${stderr?.trim() || message}). Run this command as root. Without systemd: ${BY_HAND}`,
    );
  }
}
