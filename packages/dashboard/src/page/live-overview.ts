/** Keeps the overview up to date. Asks only for new samples, and keeps those of a member that died. */
import { useRef, useState } from 'preact/hooks';
import {
  HISTORY_MS,
  type LoadSample,
  type OverviewFacts,
  SAMPLE_INTERVAL_MS,
  type VisitFacts,
} from '../api/calls.ts';
import { type LiveAnswer, useRepeated } from './live-answer.ts';
import { call, problemOf } from './member-calls.ts';

/** What every view gets. */
export interface ViewProps {
  readonly visit: VisitFacts;
  readonly overview: OverviewFacts | undefined;
  readonly query: URLSearchParams;
}

export function useOverview(intervalMs: number): LiveAnswer<OverviewFacts> {
  const [state, setState] = useState<LiveAnswer<OverviewFacts>>({});
  const last = useRef({ askedUnixMs: 0, reportCount: Number.POSITIVE_INFINITY });
  useRepeated(String(intervalMs), async () => {
    try {
      const askedUnixMs = Date.now();
      const fresh = await call('overview', {
        historyMs: Math.abs(askedUnixMs - last.current.askedUnixMs) + 2 * SAMPLE_INTERVAL_MS,
      });
      const reportCount = fresh.members.filter(({ vitals }) => vitals !== undefined).length;
      // A member that is back may have samples from the time of its absence.
      last.current = { askedUnixMs: reportCount > last.current.reportCount ? 0 : askedUnixMs, reportCount };
      setState(({ answer }) => {
        const samples = Object.entries(fresh.samples).map(([id, added]) => [
          id,
          joined(answer?.samples[id] ?? [], added),
        ]);
        return { answer: { ...fresh, samples: Object.fromEntries(samples) } };
      });
    } catch (error) {
      setState(({ answer }) => ({ answer, problem: problemOf(error) }));
    }
    return intervalMs;
  });
  return state;
}

function joined(known: readonly LoadSample[], added: readonly LoadSample[]): LoadSample[] {
  const firstMs = added[0]?.unixMs ?? Number.POSITIVE_INFINITY;
  return [...known.filter(({ unixMs }) => unixMs < firstMs), ...added].slice(
    -HISTORY_MS / SAMPLE_INTERVAL_MS,
  );
}
