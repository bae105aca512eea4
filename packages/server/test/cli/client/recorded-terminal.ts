/** Runs a client command in this process, with given input, and records its output. */

import assert from 'node:assert/strict';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { runClientCommand } from '../../../src/cli/run-client-command.ts';
import type { Terminal } from '../../../src/terminal/process/terminal.ts';

/** Ends a command that waits for ever, such as `health --wait`, so that its test can show the output. */
const COMMAND_MS_MAX = 100_000;

export interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class RecordedTerminal implements Terminal {
  readonly isInteractive = false;
  readonly stdin: AsyncIterable<Uint8Array>;
  /** Prompts for passwords. */
  readonly questions: string[] = [];
  /** Pieces of standard output, in order. */
  readonly pieces = new RecordedEvents<string>();
  readonly progressTexts: string[] = [];
  /** True if the command lowered its priority. */
  gaveWay = false;
  stdout = '';
  stderr = '';
  private readonly controller = new AbortController();
  private readonly secrets: string[];

  constructor(stdin: string | Uint8Array = '', secrets: readonly string[] = []) {
    this.stdin = stdin.length === 0 ? nothing() : once(stdin);
    this.secrets = [...secrets];
  }

  get interrupted(): AbortSignal {
    return this.controller.signal;
  }

  interrupt(): void {
    this.controller.abort();
  }

  out(bytes: Uint8Array): void {
    const text = Buffer.from(bytes).toString('latin1');
    this.stdout += text;
    this.pieces.push(text);
  }

  error(text: string): void {
    this.stderr += text;
  }

  progress(text: string): void {
    this.progressTexts.push(text);
  }

  giveWay(): void {
    this.gaveWay = true;
  }

  async endWithReader(): Promise<void> {}

  async secret(question: string): Promise<string> {
    this.questions.push(question);
    return this.secrets.shift() ?? '';
  }
}

async function* nothing(): AsyncGenerator<Uint8Array> {}

async function* once(input: string | Uint8Array): AsyncGenerator<Uint8Array> {
  yield Buffer.from(input);
}

export async function run(
  line: readonly string[],
  {
    stdin = '',
    environment = {},
    secrets = [],
  }: {
    readonly stdin?: string | Uint8Array;
    readonly environment?: Readonly<Record<string, string>>;
    readonly secrets?: readonly string[];
  } = {},
): Promise<Ran> {
  const terminal = new RecordedTerminal(stdin, secrets);
  const limit = setTimeout(() => terminal.interrupt(), COMMAND_MS_MAX);
  const code = await runClientCommand(line, environment, terminal).finally(() => clearTimeout(limit));
  assert.ok(!terminal.interrupted.aborted, `synod ${line.join(' ')} did not end:\n${terminal.stderr}`);
  return { code, stdout: terminal.stdout, stderr: terminal.stderr };
}
