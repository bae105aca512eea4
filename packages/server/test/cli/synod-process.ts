/** `synod` as a child process: its output line by line, and how it ends. Stopped when the test ends. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@synod/network/test/free-ports.ts';
import type { Ending as TestEnding } from '../member/test-cluster.ts';

export const MAIN_FILE = fileURLToPath(new URL('../../src/synod.js', import.meta.url));

export interface Ending {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class SynodProcess {
  readonly child: ChildProcess;
  readonly ended: Promise<Ending>;
  /** Lines of both outputs, in order of arrival. */
  private readonly lines: string[] = [];
  private readonly waiting = new Set<() => void>();
  /** Number of lines that `line` has checked. */
  private seen = 0;
  private over = false;

  constructor(
    test: TestEnding,
    args: readonly string[],
    environment: Readonly<Record<string, string>> = {},
    mainFile = MAIN_FILE,
  ) {
    const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('ETCD_'));
    const child = spawn(process.execPath, [mainFile, ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...Object.fromEntries(inherited), ...environment },
    });
    this.child = child;
    const texts = { stdout: '', stderr: '' };
    for (const output of ['stdout', 'stderr'] as const)
      createInterface({ input: child[output]! }).on('line', (line) => {
        texts[output] += `${line}\n`;
        this.lines.push(line);
        this.wake();
      });
    this.ended = new Promise((resolve) => {
      child.on('close', (code) => {
        this.over = true;
        this.wake();
        resolve({ code, ...texts });
      });
    });
    test.after(async () => {
      child.kill('SIGTERM');
      await this.ended;
      assert.doesNotMatch(this.said, /an assertion has failed/);
    });
  }

  /** The next matching line after that of the last call. Rejects if the process ends without one. */
  async line(words: RegExp): Promise<string> {
    for (;;) {
      while (this.seen < this.lines.length) {
        const line = this.lines[this.seen++]!;
        if (words.test(line)) return line;
      }
      if (this.over) throw new Error(`ended without ${words}:\n${this.lines.join('\n')}`);
      await new Promise<void>((resolve) => this.waiting.add(resolve));
    }
  }

  get said(): string {
    return this.lines.join('\n');
  }

  private wake(): void {
    for (const resolve of this.waiting) resolve();
    this.waiting.clear();
  }
}

export function run(
  test: TestEnding,
  args: readonly string[],
  environment?: Readonly<Record<string, string>>,
): Promise<Ending> {
  return new SynodProcess(test, args, environment).ended;
}

/** A base port for `synod dev` whose ports are all free at this moment. */
export async function freeBasePort(members: number): Promise<number> {
  for (;;) {
    const [base] = (await freePorts(1)) as [number];
    const ports = Array.from({ length: members }, (_, at) =>
      [0, 1, 5].map((offset) => base + 10 * at + offset),
    ).flat();
    const found = await Promise.all(ports.map((port) => (port > 65_535 ? undefined : portIfFree(port))));
    if (found.every((port) => port !== undefined)) return base;
  }
}

export function portIfFree(port: number): Promise<number | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.on('error', () => resolve(undefined));
    server.listen({ host: '127.0.0.1', port }, () => {
      const address = server.address();
      server.close(() => resolve(typeof address === 'object' ? address?.port : undefined));
    });
  });
}
