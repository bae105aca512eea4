/** Keeps the answer of a call up to date while the page is visible. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { DashboardCallName, PageAnswer, PageRequest } from '../api/calls.ts';
import { CALL_TIMEOUT_MS, type CallProblem, post, problemOf } from './member-calls.ts';
import { useIsVisible, useWindowValue } from './window-value.ts';

const INTERVAL_MS = 3_000;
/** A call rests so many times as long as the member worked for it. */
const REST_FACTOR = 200;
const REST_MS_MAX = 60_000;
const REFRESHED = 'refresh';

let refreshCount = 0;
const readRefreshCount = (): number => refreshCount;

export interface LiveAnswer<Answer> {
  /** The last one, even if there is a passing problem now. */
  readonly answer?: Answer | undefined;
  readonly problem?: CallProblem;
}

export function useAnswer<Name extends DashboardCallName>(
  name: Name,
  request: PageRequest<Name>,
  intervalMs = INTERVAL_MS,
): LiveAnswer<PageAnswer<Name>> {
  const [state, setState] = useState<LiveAnswer<PageAnswer<Name>>>({});
  const body = JSON.stringify(request);
  const lastWorkMs = useRef(0);
  const refreshes = useWindowValue(REFRESHED, readRefreshCount);
  useRepeated(`${name} ${body} ${refreshes}`, async (ended) => {
    try {
      const response = await post(name, body, AbortSignal.any([ended, AbortSignal.timeout(CALL_TIMEOUT_MS)]));
      setState({ answer: await response.json() });
      const workMs = Number(/work;dur=(\d+)/.exec(response.headers.get('server-timing') ?? '')?.[1] ?? 0);
      // One slow answer may be chance.
      const usualMs = Math.min(workMs, lastWorkMs.current);
      lastWorkMs.current = workMs;
      return Math.max(intervalMs, Math.min(REST_FACTOR * usualMs, REST_MS_MAX));
    } catch (error) {
      const problem = problemOf(error);
      const mayPass = problem.status === 0 || problem.status >= 429;
      if (!ended.aborted) setState(({ answer }) => ({ answer: mayPass ? answer : undefined, problem }));
      return INTERVAL_MS;
    }
  });
  return state;
}

/** Runs a step again and again while the page is visible, and at once when the subject changes. A step returns its pause in ms. */
export function useRepeated(subject: string, step: (ended: AbortSignal) => Promise<number>): void {
  const isVisible = useIsVisible();
  useEffect(() => {
    const ending = new AbortController();
    const repeat = async (): Promise<void> => {
      if (!ending.signal.aborted) setTimeout(repeat, await step(ending.signal));
    };
    if (isVisible) void repeat();
    return () => ending.abort();
  }, [subject, isVisible]);
}

export interface PageAction {
  readonly isBusy: boolean;
  readonly problem?: CallProblem;
  run(work: () => Promise<void>): Promise<void>;
}

/** For what a button does. Afterwards all answers are read again. */
export function useAction(): PageAction {
  const [state, setState] = useState<Omit<PageAction, 'run'>>({ isBusy: false });
  const run = async (work: () => Promise<void>): Promise<void> => {
    setState({ isBusy: true });
    try {
      await work();
      setState({ isBusy: false });
    } catch (error) {
      setState({ isBusy: false, problem: problemOf(error) });
    }
    refreshCount++;
    dispatchEvent(new Event(REFRESHED));
  };
  return { ...state, run };
}
