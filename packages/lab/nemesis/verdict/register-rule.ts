/** Judges the complete history of one register with the simulator's linearizability checker. */
import { checkHistory } from '@synod/simulator/linearizability/checker.ts';
import { formatOperation, type HistoryOperation } from '@synod/simulator/linearizability/history.ts';
import type { Findings } from './findings.ts';

export function judgeRegister(
  findings: Findings,
  history: readonly HistoryOperation[],
  statesMax?: number,
): void {
  const verdict = checkHistory(withoutUnseenWrites(history), statesMax);
  if (verdict.kind === 'linearizable')
    findings.judged += history.filter(({ result }) => result !== undefined).length;
  else if (verdict.kind === 'undecided')
    findings.shortfalls.add(
      `The search for an order of ${verdict.key} gave up after ${verdict.states} states`,
    );
  else {
    const before = verdict.longest.slice(-3).map(formatOperation).join(' ');
    findings.violate('linearizable', `No order explains ${formatOperation(verdict.stuckAt)} after ${before}`);
  }
}

/**
 * Each unanswered write doubles the search, and an outage leaves dozens. If no operation read or expected its value, the
 * history is linearizable with the write exactly if it is without. A failed swap could depend on any write, so the workload
 * records it as a read of the value that it found.
 */
function withoutUnseenWrites(history: readonly HistoryOperation[]): readonly HistoryOperation[] {
  const seen = new Set<string | null>();
  for (const { call, result } of history) {
    if (result?.kind === 'swapped' && !result.succeeded) return history;
    if (result?.kind === 'value') seen.add(result.value);
    if (call.kind === 'compareAndSet') seen.add(call.expected);
  }
  return history.filter(
    ({ call, result }) =>
      result !== undefined || call.kind === 'delete' || (call.kind !== 'read' && seen.has(call.value)),
  );
}
