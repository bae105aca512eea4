/** Runs one target until an input breaks it, and shrinks that input. The same seed gives the same inputs. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import { createContext, runInContext } from 'node:vm';
import type { FuzzTarget } from './fuzz-target.ts';
import { Mutator } from './mutator.ts';

/** What one input may cost, checks included: a fixed amount, and an amount for each of its bytes. */
const PROCESSOR_MS = { fixed: 50, perByte: 0.01 };
const MEMORY_BYTES = { fixed: 8 * 1024 * 1024, perByte: 2048 };
/** Compilation and garbage collection make single runs costly, so an input must exceed a limit this often in a row. */
const COST_TRIES = 3;
const BATCH_INPUTS = 500;
const BATCH_TIMEOUT_MS = 120_000;
const SHRINK_TIMEOUT_MS = 5_000;

export interface FuzzPlan {
  readonly seed: number;
  readonly inputs: number;
  /** Whether to limit the processor time and memory of each input. They depend on the machine. */
  readonly limitsCost: boolean;
  /** A batch of inputs that takes longer is stopped, and counts as a hang. */
  readonly timeoutMs?: number;
}

export interface FuzzReport {
  inputs: number;
  accepted: number;
  finding?: { readonly input: Buffer; readonly error: Error };
}

type Verdict = 'accepted' | 'refused' | Error;

export async function fuzz(target: FuzzTarget, plan: FuzzPlan): Promise<FuzzReport> {
  const { timeoutMs = BATCH_TIMEOUT_MS } = plan;
  const judge = plan.limitsCost ? judgeWithCost : judgeResult;
  const mutator = new Mutator(target, plan.seed);
  const report: FuzzReport = { inputs: 0, accepted: 0 };
  let input: Buffer = Buffer.alloc(0);
  let verdict = 'refused' as Verdict;
  const runBatch = (): void => {
    const end = Math.min(plan.inputs, report.inputs + BATCH_INPUTS);
    while (report.inputs < end && typeof verdict === 'string') {
      input = mutator.next();
      report.inputs++;
      verdict = judge(target, input);
      if (verdict !== 'accepted') continue;
      report.accepted++;
      mutator.keep(input);
    }
  };
  while (report.inputs < plan.inputs) {
    if (!endsWithin(timeoutMs, runBatch))
      return { ...report, finding: { input, error: new Error(`no result within ${timeoutMs} ms`) } };
    if (typeof verdict !== 'string')
      return { ...report, finding: shrink(input, verdict, (shorter) => judge(target, shorter)) };
    // Streams release their memory in callbacks.
    await nextTurn();
  }
  return report;
}

export function judgeResult({ check, refusal }: FuzzTarget, input: Buffer): Verdict {
  try {
    const result = check(input);
    return result === false || result === undefined ? 'refused' : 'accepted';
  } catch (error) {
    return refusal !== undefined && error instanceof refusal ? 'refused' : (error as Error);
  }
}

export function judgeWithCost(target: FuzzTarget, input: Buffer): Verdict {
  const msMax = PROCESSOR_MS.fixed + PROCESSOR_MS.perByte * input.length;
  const bytesMax = MEMORY_BYTES.fixed + MEMORY_BYTES.perByte * input.length;
  for (let tries = 1; ; tries++) {
    // Real time is cheaper to read, but includes the time of other processes.
    const clock = tries === 1 ? Date.now : processorMs;
    const [msBefore, bytesBefore] = [clock(), usedBytes()];
    const verdict = judgeResult(target, input);
    const [ms, bytes] = [clock() - msBefore, usedBytes() - bytesBefore];
    if (typeof verdict !== 'string' || (ms <= msMax && bytes <= bytesMax)) return verdict;
    if (tries === COST_TRIES)
      return new Error(`too costly: ${Math.round(ms)} ms and ${bytes} bytes of memory`);
  }
}

/** Removes ever smaller parts for as long as the same class of error remains. */
function shrink(
  input: Buffer,
  error: Error,
  judge: (input: Buffer) => Verdict,
): { input: Buffer; error: Error } {
  let best = { input, error };
  endsWithin(SHRINK_TIMEOUT_MS, () => {
    for (let size = input.length; size > 0; size = size > 8 ? size >> 1 : size - 1)
      for (let at = 0; at < best.input.length; ) {
        const shorter = Buffer.concat([best.input.subarray(0, at), best.input.subarray(at + size)]);
        const verdict = judge(shorter);
        if (typeof verdict !== 'string' && verdict.name === error.name)
          best = { input: shorter, error: verdict };
        else at += size > 8 ? size : 1;
      }
  });
  return best;
}

const sandbox = createContext();

/** Stops even an endless loop. Errors get no stack meanwhile, because it costs more than most parsers do. */
function endsWithin(timeout: number, work: () => void): boolean {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    runInContext('work()', Object.assign(sandbox, { work }), { timeout });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return false;
    throw error;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function usedBytes(): number {
  const heap = getHeapStatistics();
  return heap.used_heap_size + heap.external_memory;
}
