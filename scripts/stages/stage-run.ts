/** Runs the steps of a stage. Each step writes to a log of its own, so steps can run side by side. */
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { isolation } from '../../packages/lab/harness/namespaces.ts';
import type { PassedSteps, StepResult } from './passed-steps.ts';

export interface Stage {
  readonly name: string;
  /** Commands that install what the steps need, so that the stage can run alone on a new machine. */
  readonly installs?: readonly string[];
  readonly steps: readonly Step[];
  /** Default: 1. */
  readonly stepsAtOnce?: number;
  /** Its steps only compute. They run beside the later stages at the lowest priority, while real clusters wait. */
  readonly isBackground?: true;
}

export interface Step {
  /** Variables, a program and its arguments, separated by spaces. No shell reads it. */
  readonly command: string;
  /** It gets a network with only the loopback interface, where the system allows that. */
  readonly isOffline?: boolean;
}

export interface StageSurroundings {
  readonly logDirectory: string;
  /** Undefined: every step runs. */
  readonly passedSteps: PassedSteps | undefined;
  /** Ends the running steps, and starts no more. */
  readonly interruption: AbortSignal;
  readonly say: (text: string) => void;
}

/** Ends a step that hangs. */
const STEP_TIMEOUT_MS = 3 * 3_600_000;
const FAILURE_LINES_SHOWN = 150;

/** A failed step does not stop the others, since their results help to find the cause. A failed install does. */
export async function runStage(stage: Stage, around: StageSurroundings): Promise<StepResult[]> {
  const { passedSteps, interruption, say } = around;
  const results = stage.steps.flatMap(({ command }) => passedSteps?.get(command) ?? []);
  const waiting = stage.steps.filter(({ command }) => passedSteps?.get(command) === undefined);
  say(`${stage.name}: ${waiting.length} of ${stage.steps.length} steps to run`);
  if (waiting.length === 0) return results;
  for (const command of stage.installs ?? []) {
    const result = await runStep({ command }, stage, around);
    if (result.failed > 0) return [...results, result];
  }
  const runWaiting = async (): Promise<void> => {
    while (waiting.length > 0 && !interruption.aborted) {
      const result = await runStep(waiting.shift()!, stage, around);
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
  { isBackground }: Stage,
  { logDirectory, interruption, say }: StageSurroundings,
): Promise<StepResult> {
  const [program, ...words] = [
    ...(isOffline ? isolation() : []),
    ...(isBackground ? ['nice', '-n', '19'] : []),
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
  if (verdict === 'FAILED')
    say(`${output.split('\n').slice(-FAILURE_LINES_SHOWN).join('\n')}\nThe whole output is in ${log}\n`);
  return { command, seconds, ...countTests(output, hasPassed) };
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
