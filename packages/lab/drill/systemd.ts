/**
 * Stands in for systemd on one machine. Its programs on the PATH leave requests in a directory, and read the units' states there.
 * Of a unit file only `ExecStart=` counts. The rest is taken to be as `synod service install` writes it.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, watch, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { MemberProcess } from '../harness/member-process.ts';
import { spawnProgram } from '../harness/program-process.ts';

type SubState = 'start' | 'running' | 'stop-sigterm' | 'auto-restart' | 'failed' | 'dead';

export const UNIT_DIRECTORY = '/etc/systemd/system';
const RUN_DIRECTORY = '/run/systemd';
const PROGRAM_DIRECTORY = '/usr/local/bin';
const RESTART_MS = 5_000;
const RESTART_PREVENT_EXIT_STATUS = 2;

const PROGRAMS = {
  systemctl: `case "$*" in
  daemon-reload) cp ../..${UNIT_DIRECTORY}/*.service . ;;
  'restart --no-block '*) ls "$3" >/dev/null; : >"$3.restart" ;;
  'enable --now '*) ls "$3.service" >/dev/null; : >"$3.service.restart"
    until grep -qs =running "$3.service.state"; do sleep 0.1; done ;;
  'show '*' --property=InvocationID,SubState') cat "$2.state" ;;
  *) echo "the drill cannot do what systemd does for: systemctl $*" >&2; exit 1 ;;
esac`,
  journalctl: `tail "$3" "\${4#_SYSTEMD_INVOCATION_ID=}.log"`,
  'systemd-notify': `[ "$1" != READY=1 ] || : >"$NOTIFY_SOCKET"`,
};

/** `root` stands for the root of the machine's file system. */
export function installSystemd(root: string): void {
  mkdirSync(join(root, RUN_DIRECTORY), { recursive: true });
  for (const [name, script] of Object.entries(PROGRAMS))
    writeFileSync(
      join(root, PROGRAM_DIRECTORY, name),
      `#!/bin/sh -e\ncd '${join(root, RUN_DIRECTORY)}'\n${script}\n`,
      { mode: 0o755 },
    );
}

export class Unit {
  subState: SubState = 'dead';
  /** The `synod.js` of the last start. */
  program = '';
  /** A process that has logged these words may end by itself. */
  excuse: string | undefined;
  /** The end of the log of the first process that ended without an excuse, or did not stop in order. */
  failure: string | undefined;
  private readonly root: string;
  private readonly name: string;
  private readonly watcher;
  private invocationId = '';
  private process: MemberProcess | undefined;
  private pause: NodeJS.Timeout | undefined;
  private jobs = Promise.resolve();

  constructor(root: string, name: string) {
    this.root = root;
    this.name = `${name}.service`;
    this.enter('dead');
    this.watcher = watch(this.file(''), () => {
      if (this.take(`${this.invocationId}.ready`) && this.subState === 'start') this.enter('running');
      if (this.take(`${this.name}.restart`)) this.jobs = this.jobs.then(() => this.restart());
    });
  }

  async stop(): Promise<void> {
    clearTimeout(this.pause);
    if (this.process?.isRunning) {
      const wasReady = this.subState === 'running';
      this.enter('stop-sigterm');
      const exited = await this.process.stop().catch(() => undefined);
      if (wasReady && exited?.code !== 0) this.failure ??= this.process.logTail();
    }
    this.enter('dead');
  }

  /** The machine is lost. */
  async destroy(): Promise<void> {
    this.watcher.close();
    clearTimeout(this.pause);
    this.enter('dead');
    await this.process?.kill();
    for (const directory of [UNIT_DIRECTORY, RUN_DIRECTORY]) rmSync(join(this.root, directory, this.name));
  }

  private async restart(): Promise<void> {
    await this.stop();
    this.start();
  }

  private start(): void {
    // The file is as of the last `daemon-reload`. No word of a drill needs quotation marks.
    const command = /^ExecStart=(.*)$/m.exec(readFileSync(this.file(this.name), 'utf8'))![1]!.split(' ');
    const id = randomUUID().replaceAll('-', '');
    const started = spawnProgram(this.name, `${this.root}.log`, [
      'env',
      `NOTIFY_SOCKET=${this.file(`${id}.ready`)}`,
      `PATH=${join(this.root, PROGRAM_DIRECTORY)}${delimiter}${process.env['PATH']}`,
      ...command,
    ]);
    this.program = command[1]!;
    this.invocationId = id;
    this.process = started;
    this.enter('start');
    void started.exited.then(({ code }) => {
      writeFileSync(this.file(`${id}.log`), started.log());
      if (this.subState !== 'start' && this.subState !== 'running') return;
      if (!(this.excuse && started.log().includes(this.excuse))) this.failure ??= started.logTail();
      if (code === 0 || code === RESTART_PREVENT_EXIT_STATUS)
        return this.enter(code === 0 ? 'dead' : 'failed');
      this.enter('auto-restart');
      this.pause = setTimeout(() => this.start(), RESTART_MS);
    });
  }

  private enter(subState: SubState): void {
    this.subState = subState;
    const path = this.file(`${this.name}.state`);
    writeFileSync(`${path}.new`, `InvocationID=${this.invocationId}\nSubState=${subState}\n`);
    renameSync(`${path}.new`, path);
  }

  /** Removes the request, and says whether it was there. */
  private take(name: string): boolean {
    const isThere = existsSync(this.file(name));
    if (isThere) rmSync(this.file(name));
    return isThere;
  }

  private file(name: string): string {
    return join(this.root, RUN_DIRECTORY, name);
  }
}
