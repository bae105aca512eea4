/** A handler that turns errors into answers, or that takes one group down, must not hide a failed assertion. */
import { ASSERTION_WATCHERS, type AssertionFailure } from '@synod/consensus';
import { warning } from '../host/health.ts';
import type { BasicHost } from '../host/host.ts';

/** Logs each new kind of failure in this thread, and keeps the last one in `synod health` until the member stops. */
export function watchAssertions(
  { log, checks }: Pick<BasicHost, 'log' | 'checks'>,
  stopped: AbortSignal,
): void {
  let last: string | undefined;
  const watch = ({ message, stack }: AssertionFailure): void => {
    if (message !== last) log.error(`an assertion has failed: ${message}`, { stack });
    last = message;
  };
  ASSERTION_WATCHERS.add(watch);
  stopped.addEventListener('abort', () => ASSERTION_WATCHERS.delete(watch));
  checks.ofMember.push(() =>
    last === undefined
      ? []
      : [
          warning(
            `It has met a bug of Synod: ${last}.`,
            'Report it with the stack from its log, and restart the member.',
          ),
        ],
  );
}
