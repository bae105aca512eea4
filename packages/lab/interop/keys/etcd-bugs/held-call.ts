/** Holds a running member at a system call, with strace. This takes the place of etcd's failpoints. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import type { TestContext } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';

const probe = spawnSync('sh', ['-c', 'sleep 5 & p=$!; strace -p $p 2>&1 | { head -1; kill $p; }'], {
  encoding: 'utf8',
});
/** For the options of a test. */
export const NEEDS_STRACE = {
  skip: /attached/.test(probe.stdout) ? false : 'strace cannot attach to a process here',
};

interface Hold {
  /** A regular expression for the names of the calls. */
  readonly calls: string;
  /** Only calls on these files. */
  readonly paths?: readonly string[];
  /** Default: until the release. */
  readonly eachMs?: number;
}

export class HeldCall {
  private readonly member: MemberProcess;
  private readonly tracer: ChildProcess;
  private output = '';

  private constructor(member: MemberProcess, { calls, paths = [], eachMs = 300_000 }: Hold) {
    this.member = member;
    this.tracer = spawn('strace', [
      ...['-f', '-p', `${member.processId}`, '-s', '0', ...paths.flatMap((path) => ['-P', path])],
      ...[
        '-e',
        `trace=/${calls}`,
        '-e',
        'signal=none',
        '-e',
        `inject=/${calls}:delay_enter=${eachMs * 1000}`,
      ],
    ]);
    this.tracer.stderr!.on('data', (text) => {
      this.output += text;
    });
  }

  static async at(context: TestContext, member: MemberProcess, hold: Hold): Promise<HeldCall> {
    const held = new HeldCall(member, hold);
    context.after(() => held.release());
    await until('strace is attached', () => held.output.includes('attached'));
    return held;
  }

  /** Waits until the member has begun this many of the calls. */
  reached(count = 1): Promise<true> {
    return until('the member makes the call', () => (this.output.match(/\] \w+\(/g) ?? []).length >= count);
  }

  release(): void {
    this.tracer.kill('SIGKILL');
  }

  /** Kills the member before the call takes effect, and starts it again. */
  async crash(): Promise<void> {
    const killed = this.member.kill();
    this.release();
    await killed;
    await this.member.start();
  }
}
