/** Runs test files in one child process, and collects what passed and what failed. */
import { join, relative } from 'node:path';
import { run } from 'node:test';
import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';
import { ROOT, type TestProcess } from './test-selection.ts';

/** Ends a test that hangs. Many times the duration of the slowest test, because other processes may keep the machine busy. */
const TEST_TIMEOUT_MS = 300_000;
/** Ends a process that is stuck in a loop, or that stays after its tests. */
const PROCESS_TIMEOUT_MS = 600_000;
/** How much of the end of a process's output is kept. */
const OUTPUT_LENGTH_MAX = 8_000;
/** These failures only repeat the failure of a test inside. */
const FAILED_INSIDE = 'subtestsFailed';

interface TestFailure {
  readonly title: string;
  /** The test's file. If that is not known, the name of its process. */
  readonly file: string;
  readonly message: string;
}

export interface ProcessResult {
  readonly name: string;
  readonly failures: TestFailure[];
  /** One line for each test and suite. */
  readonly lines: string[];
  passed: number;
  skipped: number;
  seconds: number;
  /** The end of its standard output and standard error. */
  output: string;
}

/** A process that crashes, or that is still running after `timeoutMs`, counts as a failure. */
export async function runTestProcess(
  { name, files, protocol = '' }: TestProcess,
  timeoutMs = PROCESS_TIMEOUT_MS,
): Promise<ProcessResult> {
  const result: ProcessResult = {
    name,
    failures: [],
    lines: [],
    passed: 0,
    skipped: 0,
    seconds: 0,
    output: '',
  };
  const startMs = performance.now();
  const signal = AbortSignal.timeout(timeoutMs);
  const entry =
    files.length === 1 ? { files } : { files: [join(import.meta.dirname, 'test-imports.ts')], argv: files };
  const env = { ...process.env, SYNOD_TEST_PROTOCOL: protocol };
  for await (const event of run({ ...entry, env, timeout: Math.max(TEST_TIMEOUT_MS, timeoutMs / 2), signal }))
    record(event, files, result);
  if (signal.aborted)
    result.failures.push({
      title: 'the process hangs',
      file: name,
      message: `Stopped after ${timeoutMs / 1000} s.`,
    });
  result.seconds = (performance.now() - startMs) / 1000;
  return result;
}

function record(event: TestEvent, files: readonly string[], result: ProcessResult): void {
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
  const isSkipped = skip !== undefined || todo !== undefined;
  const mark = isSkipped ? '﹣' : event.type === 'test:pass' ? '✔' : '✖';
  result.lines.push(`${mark} ${title} (${details.duration_ms.toFixed(0)} ms)`);
  if (event.type === 'test:pass') {
    if (details.type !== 'suite') result[isSkipped ? 'skipped' : 'passed']++;
    return;
  }
  const { error } = event.data.details;
  if ('failureType' in error && error.failureType === FAILED_INSIDE && result.failures.length > 0) return;
  const file = files.find((each) => each === relative(ROOT, event.data.file ?? '')) ?? result.name;
  result.failures.push({ title, file, message: messageOf(error.cause ?? error) });
}

/** The error with its stack, without the frames of Node itself. */
function messageOf(error: unknown): string {
  const text = typeof error === 'string' ? error : inspect(error, { depth: 3 });
  return text.replace(/\n +at .*\bnode:.*?( \{)?$/gm, '$1');
}
