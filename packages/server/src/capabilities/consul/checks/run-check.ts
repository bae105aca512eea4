/** Runs a check once. What goes wrong is a result. */
import { unreachable } from '@synod/consensus';
import type { CheckPlan } from './check-plan.ts';
import type { CheckResult, RunTools } from './check-result.ts';
import type { GuardedDialer } from './guarded-dialer.ts';
import { checkHttp } from './http-check.ts';
import { checkScript } from './script-check.ts';
import { checkGrpc, checkHttp2, checkTcp, checkUdp } from './socket-checks.ts';

/** Not for aliases, which are computed from the catalogue. */
export type RunnablePlan = CheckPlan & { readonly task: Exclude<CheckPlan['task'], { kind: 'alias' }> };

/** Timers take longer times for 1 ms. */
export const TIMER_MAX_MS = 2 ** 31 - 1;

/** `ending`: aborted here when the time is over. The caller may abort it earlier. */
export async function runCheck(
  plan: RunnablePlan,
  dialer: GuardedDialer,
  ending: AbortController = new AbortController(),
): Promise<CheckResult> {
  const { signal } = ending;
  const timer = setTimeout(() => ending.abort(), Math.min(plan.timeoutMs, TIMER_MAX_MS));
  try {
    return await runTask(plan, { dialer, signal, outputBytesMax: plan.outputBytesMax });
  } catch (error) {
    const why = signal.aborted ? `no answer within ${plan.timeoutMs} ms` : (error as Error).message;
    return { status: 'critical', output: why };
  } finally {
    clearTimeout(timer);
  }
}

function runTask({ task, timeoutMs }: RunnablePlan, tools: RunTools): Promise<CheckResult> {
  switch (task.kind) {
    case 'http':
      return checkHttp(task, tools);
    case 'tcp':
      return checkTcp(task, tools);
    case 'udp':
      return checkUdp(task, tools);
    case 'h2ping':
      return checkHttp2(task, tools);
    case 'grpc':
      return checkGrpc(task, tools);
    case 'script':
      return checkScript(task.args, tools, timeoutMs);
    default:
      return unreachable(task);
  }
}
