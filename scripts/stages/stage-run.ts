/** Runs stages and their steps. Each step writes to a log of its own, so steps can run side by side. */
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { isolation } from '../../packages/lab/harness/namespaces.ts';
import type { PassedSteps, StepFailure, StepResult } from './passed-steps.ts';

export interface Stage {
  readonly name: string;
  /** Commands that install what the steps need, so that the stage can run alone on a new machine. They run during the foreground stage before. */
  readonly installs?: readonly string[];
  readonly steps: readonly Step[];
  /** Default: 1. */
  readonly stepsAtOnce?: number;
  /** It begins together with the next stage, and no stage waits for it. It cannot have installs. */
  readonly isBackground?: true;
  /** No clock decides its results. So it runs at the lowest priority, and uses the time in which real clusters wait. */
  readonly onlyComputes?: true;
}

export interface Step {
  /** Variables, a program and its arguments, separated by spaces. No shell reads it. */
  readonly command: string;
  /** It gets a network with only the loopback interface, where the system allows that. */
  readonly isOffline?: boolean;
}

export interface StageResult {
  readonly stage: Stage;
  readonly steps: readonly StepResult[];
  /** Includes the time for which it waited for its installs. */
  readonly seconds: number;
}

export interface StageParts {
  readonly logDirectory: string;
  /** Undefined: every step runs. */
  readonly passedSteps: PassedSteps | undefined;
  /** Ends the running steps, and starts no more. */
  readonly interruption: AbortSignal;
  readonly say: (text: string) => void;
}

/** Ends a step that hangs. */
const STEP_TIMEOUT_MS = 3 * 3_600_000;
const FAILURE_LINES_SHOWN = 100;
const PROGRESS_LINE = /^ *\d+ s {2}\d+ of \d+ files: /;

/** A failed step does not stop the others, since their results help to find the cause. A failed install stops its stage. */
export async function runStages(stages: readonly Stage[], around: StageParts): Promise<StageResult[]> {
  const runs: Promise<StageResult>[] = [];
  const foreground = stages.filter(({ isBackground }) => !isBackground);
  let installing = install(foreground.shift(), around);
  for (const stage of stages) {
    const startSeconds = process.uptime();
    const failure = await installing;
    if (around.interruption.aborted) break;
    if (!stage.isBackground) installing = install(foreground.shift(), around);
    const run = failure && !stage.isBackground ? Promise.resolve([failure]) : runSteps(stage, around);
    runs.push(run.then((steps) => ({ stage, steps, seconds: process.uptime() - startSeconds })));
    if (!stage.isBackground) await run;
  }
  return Promise.all(runs);
}

/** @returns the result of the install that failed, if any */
async function install(stage: Stage | undefined, around: StageParts): Promise<StepResult | undefined> {
  if (stage === undefined || stage.steps.every(({ command }) => around.passedSteps?.get(command))) return;
  for (const command of stage.installs ?? []) {
    const result = await runStep({ command }, { isLowPriority: true }, around);
    if (result.failed > 0) return result;
  }
  return;
}

async function runSteps(stage: Stage, around: StageParts): Promise<StepResult[]> {
  const { passedSteps, interruption, say } = around;
  const results = stage.steps.flatMap(({ command }) => passedSteps?.get(command) ?? []);
  const waiting = stage.steps.filter(({ command }) => passedSteps?.get(command) === undefined);
  say(`${stage.name}: ${waiting.length} of ${stage.steps.length} steps to run`);
  const runWaiting = async (): Promise<void> => {
    while (waiting.length > 0 && !interruption.aborted) {
      const result = await runStep(waiting.shift()!, { isLowPriority: stage.onlyComputes === true }, around);
      // An interrupted program may exit with 0.
      if (interruption.aborted) return;
      results.push(result);
      if (result.failed === 0) passedSteps?.add(result);
    }
  };
  await Promise.all(Array.from({ length: stage.stepsAtOnce ?? 1 }, runWaiting));
  return results;
}

/** Minutes and seconds, right-aligned. */
export function clockTime(seconds: number): string {
  return `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, '0')}`.padStart(6);
}

async function runStep(
  { command, isOffline }: Step,
  { isLowPriority }: { readonly isLowPriority: boolean },
  { logDirectory, interruption, say }: StageParts,
): Promise<StepResult> {
  const [program, ...words] = [
    ...(isOffline ? isolation() : []),
    ...(isLowPriority ? ['nice', '-n', '19'] : []),
    'env',
    ...command.split(' '),
  ];
  const log = join(logDirectory, `${command.replace(/\W+/g, '-').slice(-200)}.log`);
  const descriptor = openSync(log, 'w');
  const startMs = performance.now();
  const child = spawn(program!, words, {
    stdio: ['ignore', descriptor, descriptor],
    signal: interruption,
    timeout: STEP_TIMEOUT_MS,
    // unshare ignores SIGTERM.
    killSignal: program === 'unshare' ? 'SIGKILL' : 'SIGTERM',
  });
  closeSync(descriptor);
  child.on('error', (error) => interruption.aborted || say(error.message));
  const hasPassed = (await new Promise((resolve) => child.on('close', resolve))) === 0 && !child.killed;
  const seconds = (performance.now() - startMs) / 1000;
  const output = stripVTControlCharacters(readFileSync(log, 'utf8'));
  const verdict = interruption.aborted ? 'halted' : hasPassed ? 'ok' : 'FAILED';
  say(`  ${verdict.padEnd(6)} ${clockTime(seconds)}  ${command}`);
  const result = { command, seconds, ...countTests(output, hasPassed) };
  if (verdict !== 'FAILED') return result;
  say(`                 Its output is in ${log}`);
  return { ...result, failure: failureIn(output) };
}

function failureIn(output: string): StepFailure {
  const lines = output.split('\n').filter((line) => !PROGRESS_LINE.test(line));
  return {
    lastLines: lines.slice(-FAILURE_LINES_SHOWN).join('\n'),
    tests: [...new Set(lines.filter((line) => line.startsWith('✖ ')))],
  };
}

/** Adds up the closing lines of `npm test` and of Node's runner. A step without such lines counts as one test. */
function countTests(output: string, hasPassed: boolean): Pick<StepResult, 'passed' | 'failed' | 'skipped'> {
  const sum = (line: RegExp): number =>
    [...output.matchAll(line)].reduce((total, [, ours, nodes]) => total + Number(ours ?? nodes), 0);
  const passed = sum(/^(\d+) passed, \d+ failed|^ℹ pass (\d+)/gm);
  const failed = sum(/^\d+ passed, (\d+) failed|^ℹ fail (\d+)/gm);
  const skipped = sum(/^\d+ passed, \d+ failed, (\d+) skipped$|^ℹ skipped (\d+)/gm);
  if (!hasPassed) return { passed, failed: Math.max(1, failed), skipped };
  return { passed: passed + skipped === 0 ? 1 : passed, failed, skipped };
}
