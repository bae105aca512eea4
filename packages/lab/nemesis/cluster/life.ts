/** One process of a member, from start to exit. An exit or a logged error fails the run unless a fault has announced it. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { type ExitedMember, type MemberOptions, MemberProcess } from '../../harness/member-process.ts';
import type { ClockReading } from './preload.ts';
import type { Watchdog } from './watchdog.ts';

/** Lines that no fault may cause unannounced: errors, and warnings that mean a bug. */
const ALARMING =
  /"level":"(error|fatal|panic)"|found damage:|that cannot be read|hold different data|later revision than the leader|own data twice/;
const EVENTS: Readonly<Record<string, RegExp>> = {
  'elections won': /"is now leader"/,
  'snapshots received': /"received a snapshot"/,
  'autopilot swaps': /"autopilot removes .* gives its vote/,
  repairs: /"repaired:/,
};
const LOG_CHECK_MS = 2_000;
const TIMER_MS_MAX = 2 ** 31 - 1;

export class Life {
  private readonly process: MemberProcess;
  private readonly watchdog: Watchdog;
  private readonly name: string;
  private readonly requestFile: string;
  private readonly excuses: RegExp[] = [];
  private checkedLines = 0;
  private hasEnded = false;

  constructor(options: MemberOptions, watchdog: Watchdog, flags?: readonly string[]) {
    this.watchdog = watchdog;
    this.name = basename(options.logFile, '.log');
    this.requestFile = `${options.logFile}.request`;
    const commandPrefix = ['env', `NEMESIS_REQUEST=${this.requestFile}`, ...options.commandPrefix];
    this.process = new MemberProcess({ ...options, commandPrefix });
    this.process.spawn(flags);
    watchdog.count('starts');
    const checks = setInterval(() => this.checkLog(), LOG_CHECK_MS);
    this.process.untilExit(TIMER_MS_MAX).then((exit) => {
      clearInterval(checks);
      this.ended(exit);
    });
  }

  get isRunning(): boolean {
    return !this.hasEnded;
  }

  get processId(): number {
    return this.process.processId;
  }

  get isReady(): boolean {
    return this.hasLogged(/ready to serve client requests/);
  }

  log(): string {
    return this.process.log();
  }

  hasLogged(pattern: RegExp): boolean {
    return pattern.test(this.process.log());
  }

  /** The ids in the latest change of group 0's membership that this process logged. Undefined in the middle of a change. */
  voters(): string[] | undefined {
    const line = this.process
      .log()
      .match(/^.*"the membership changed".*\n/gm)
      ?.findLast((one) => !one.includes('"group":'));
    const facts = JSON.parse(line ?? '{}') as Record<string, string[]>;
    return facts['outgoing-voters']?.length === 0 ? facts['voters'] : undefined;
  }

  /** Allows errors that match, and an exit after one. The exit itself reads "ended with" and the signal or exit code. */
  excuse(pattern: RegExp): void {
    this.excuses.push(pattern);
  }

  signal(signal: NodeJS.Signals): void {
    if (this.process.isRunning) process.kill(this.processId, signal);
  }

  async kill(): Promise<void> {
    this.excuse(/^ended with SIGKILL$/);
    this.signal('SIGKILL');
    await this.untilEnded();
  }

  async stop(): Promise<void> {
    this.excuse(/^ended with 0$/);
    this.signal('SIGTERM');
    await this.untilEnded();
  }

  async untilEnded(): Promise<void> {
    await this.watchdog.until(`${this.name} to exit`, () => this.hasEnded);
  }

  async untilReadyOrEnded(): Promise<void> {
    await this.watchdog.until(`${this.name} to serve or exit`, () => this.hasEnded || this.isReady);
  }

  /** Blocks the event loop of a ready member while its other threads run. Returns its clocks afterwards. */
  async blockLoop(durationMs: number): Promise<ClockReading> {
    const answerFile = `${this.requestFile}.done`;
    writeFileSync(this.requestFile, String(durationMs));
    this.signal('SIGUSR2');
    await this.watchdog.until(`the event loop of ${this.name}`, () => existsSync(answerFile));
    const clocks = JSON.parse(readFileSync(answerFile, 'utf8')) as ClockReading;
    rmSync(answerFile);
    return clocks;
  }

  private ended({ code, signal }: ExitedMember): void {
    this.hasEnded = true;
    this.checkLog();
    const ending = `ended with ${signal ?? code}`;
    if (!this.isExcused(ending) && !this.isExcused(this.lastWords()))
      this.watchdog.fail(`${this.name} ${ending}, and no fault explains it:\n${this.process.logTail()}`);
  }

  private checkLog(): void {
    const lines = this.process.log().split('\n').slice(this.checkedLines, -1);
    this.checkedLines += lines.length;
    for (const line of lines) {
      for (const [event, pattern] of Object.entries(EVENTS))
        if (pattern.test(line)) this.watchdog.count(event);
      if (line.includes('a fault of its own') || (ALARMING.test(line) && !this.isExcused(line)))
        this.watchdog.fail(`${this.name} logged an error that no fault explains: ${line}`);
    }
  }

  /** The last error in the log, or the one with which V8 aborts. */
  private lastWords(): string {
    return (
      this.process
        .log()
        .match(/^.*("level":"error"|FATAL ERROR|# Fatal).*/gm)
        ?.at(-1) ?? ''
    );
  }

  private isExcused(text: string): boolean {
    return this.excuses.some((pattern) => pattern.test(text));
  }
}
