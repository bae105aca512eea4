/** Runs test files in one child process, and collects what passed and what failed. */
import { join } from 'node:path';
import { run } from 'node:test';
import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';
import { isPure } from './test-tiers.ts';

/** How much of the end of a file's output is kept. */
const OUTPUT_LENGTH_MAX = 8_000;
/** These failures only repeat the failure of a test inside. */
const FAILED_INSIDE = 'subtestsFailed';
/** Simulations make much short-lived garbage. */
const PURE_FLAGS = ['--min-semi-space-size=32'];

export interface FileResult {
  readonly file: string;
  readonly failures: { readonly title: string; readonly message: string }[];
  /** One line for each test and suite. */
  readonly lines: string[];
  /** The reason of each skipped test. */
  readonly skips: string[];
  passed: number;
  seconds: number;
  /** The end of its standard output and standard error. */
  output: string;
}

export interface ProcessOptions {
  /** Ends a process in which no test has ended for so long. */
  readonly silenceMsMax: number;
  readonly interruption?: AbortSignal;
  /** Added to the environment, unless the user has set them. */
  readonly variables?: NodeJS.ProcessEnv;
}

/** Yields a result for every file. If the process crashes or hangs, the file that it was running fails, and a new process runs the rest. */
export async function* runTestFiles(
  files: readonly string[],
  options: ProcessOptions,
): AsyncGenerator<FileResult> {
  const { silenceMsMax, interruption, variables } = options;
  const hang = new AbortController();
  const silence = setTimeout(() => hang.abort(), silenceMsMax);
  const events: AsyncIterable<TestEvent> = run({
    files: [join(import.meta.dirname, 'test-imports.ts')],
    argv: files,
    env: { ...variables, ...process.env },
    execArgv: files.every(isPure) ? PURE_FLAGS : [],
    signal: AbortSignal.any([hang.signal, ...(interruption ? [interruption] : [])]),
  });
  const waiting = [...files];
  let result = emptyResult(waiting.shift()!);
  let startSeconds = process.uptime();
  let hasEnded = false;
  let lastBegun = result.file;
  for await (const event of events) {
    // After a hang, Node only reports the abort. The failure below says more.
    if (hang.signal.aborted) continue;
    if (event.type === 'test:dequeue') lastBegun = event.data.name;
    if (event.type === 'test:complete') silence.refresh();
    if (!endsFile(event, result.file)) record(event, result);
    // The last file also answers for the end of the process.
    else if (waiting.length === 0) hasEnded = true;
    else {
      yield { ...result, seconds: process.uptime() - startSeconds };
      result = emptyResult(waiting.shift()!);
      startSeconds = process.uptime();
    }
  }
  clearTimeout(silence);
  if (interruption?.aborted) return;
  if (hang.signal.aborted)
    result.failures.push({
      title: 'the process hangs',
      message: `No test has ended for ${silenceMsMax / 1000} s. The last to begin was: ${lastBegun}`,
    });
  else if (!hasEnded)
    result.failures.push({ title: 'the process ended early', message: 'Not all tests have run.' });
  if (hasEnded && files.length > 1) result.output += `The process ran these files: ${files.join(' ')}`;
  yield { ...result, seconds: process.uptime() - startSeconds };
  if (waiting.length > 0) yield* runTestFiles(waiting, options);
}

function emptyResult(file: string): FileResult {
  return { file, failures: [], lines: [], skips: [], passed: 0, seconds: 0, output: '' };
}

function endsFile(event: TestEvent, file: string): boolean {
  return event.type === 'test:pass' && event.data.name === file && event.data.details.type !== 'suite';
}

function record(event: TestEvent, result: FileResult): void {
  const addOutput = (text: string): void => {
    result.output = (result.output + text).slice(-OUTPUT_LENGTH_MAX);
  };
  if (event.type === 'test:stdout' || event.type === 'test:stderr') addOutput(event.data.message);
  // Node reports here an error that was thrown after its test had ended.
  if (
    event.type === 'test:diagnostic' &&
    (event.data.file !== undefined || event.data.message.startsWith('Error:'))
  )
    addOutput(`${event.data.message}\n`);
  if (event.type !== 'test:pass' && event.type !== 'test:fail') return;
  const { name: title, skip, todo, details } = event.data;
  const reason = skip ?? todo;
  const mark = reason !== undefined ? '﹣' : event.type === 'test:pass' ? '✔' : '✖';
  if (title !== result.file) result.lines.push(`${mark} ${title} (${details.duration_ms.toFixed(0)} ms)`);
  if (event.type === 'test:pass') {
    if (reason !== undefined) result.skips.push(typeof reason === 'string' ? reason : title);
    else if (details.type !== 'suite') result.passed++;
    return;
  }
  const { error } = event.data.details;
  if ('failureType' in error && error.failureType === FAILED_INSIDE && result.failures.length > 0) return;
  result.failures.push({ title, message: messageOf(error.cause ?? error) });
}

/** The error with its stack, without the frames of Node itself. */
function messageOf(error: unknown): string {
  const text = typeof error === 'string' ? error : inspect(error, { depth: 3 });
  return text.replace(/\n +at .*\bnode:.*?( \{)?$/gm, '$1');
}
