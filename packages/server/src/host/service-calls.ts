/**
 * How capabilities submit to, read and follow the state of a group. All wait by one rule:
 *
 * | the cluster                  | `submit`, `read`                     | `follow`                  |
 * |------------------------------|--------------------------------------|---------------------------|
 * | has no leader                | tries again for PATIENCE_MS          | needs none                |
 * | has too low a version        | tries again for PATIENCE_MS          | needs none                |
 * | calls this member CORRUPT    | fails at once: an operator must act  | waits until it is cleared |
 *
 * A command whose outcome is unknown is never submitted again. Failures are values, which each protocol puts into its own words.
 */
import type {
  Caller,
  Failure,
  ModuleState,
  StateCommand,
  StateModule,
  StateResult,
} from '@synod/coordination';
import type {
  Completion,
  CoordinationService,
  ServiceFailure,
} from '@synod/coordination/service/service-api.ts';
import { SYSTEM_CLOCK, type TimerClock } from '@synod/network/timers/timer-clock.ts';

/** Covers an election, and the moment in which a new or upgraded cluster agrees on its version. */
export const PATIENCE_MS = 5_000;
const RETRY_MS = 25;
/** How often a member that an alarm calls damaged looks whether the alarm is cleared. */
const DAMAGED_RETRY_MS = 250;

/** After these failures a command has had no effect, and may succeed soon. */
const COMMAND_IS_EARLY: ReadonlySet<unknown> = new Set(['noLeader', 'clusterVersionTooLow']);
const READ_IS_EARLY: ReadonlySet<unknown> = new Set(['noLeader', 'leaderChanged']);

/** The service of a simulated member brings the timers of its simulation. */
export function clockOf(service: object): TimerClock {
  return (service as { readonly timers?: TimerClock }).timers ?? SYSTEM_CLOCK;
}

export function submit<Command extends StateCommand, Result extends StateResult>(
  service: Pick<CoordinationService, 'submitTo'>,
  module: StateModule<Command, Result, ModuleState<Command, Result>>,
  command: Command,
  caller: Caller | undefined,
): Promise<Result | Failure | ServiceFailure> {
  return patiently(
    (completion) => service.submitTo(module, command, completion, caller),
    COMMAND_IS_EARLY,
    clockOf(service),
  );
}

/** As `submit`, for a command that has a method of its own in the service. */
export function submitWith<Result>(attempt: (completion: Completion<Result>) => void): Promise<Result> {
  return patiently(attempt, COMMAND_IS_EARLY, SYSTEM_CLOCK);
}

/**
 * Calls `look` with a module's state between two entries. Linearizable: after a quorum round. Rejects with what `look` throws,
 * which must not reach the state machine.
 */
export function read<
  Command extends StateCommand,
  Result extends StateResult,
  State extends ModuleState<Command, Result>,
  Answer,
>(
  service: Pick<CoordinationService, 'ask'>,
  module: StateModule<Command, Result, State>,
  isLinearizable: boolean,
  look: (state: State) => Answer,
): Promise<Answer | ServiceFailure> {
  return new Promise((resolve, reject) => {
    const guarded = (state: State): undefined => {
      try {
        resolve(look(state));
      } catch (error) {
        reject(error);
      }
    };
    patiently<ServiceFailure | undefined>(
      (completion) => service.ask(module, isLinearizable, guarded, completion),
      READ_IS_EARLY,
      clockOf(service),
    ).then((failure) => failure && resolve(failure), reject);
  });
}

/**
 * Calls `take` once with a module's state, between two entries, as soon as this member may read it. That is within this turn,
 * unless an entry is partly applied or an alarm calls the member damaged. The state is the same object for the member's life,
 * also after a snapshot, so `take` may add listeners to it.
 */
export type Follow = <
  Command extends StateCommand,
  Result extends StateResult,
  State extends ModuleState<Command, Result>,
>(
  module: StateModule<Command, Result, State>,
  take: (state: State) => void,
  /** Default: that of group 0. */
  service?: Pick<CoordinationService, 'ask'>,
) => void;

/** Calls nothing after `stopped`. */
export function follower(groupZero: Pick<CoordinationService, 'ask'>, stopped: AbortSignal): Follow {
  const follow: Follow = (module, take, service = groupZero) => {
    if (stopped.aborted) return;
    service.ask(module, false, (state) => void (stopped.aborted || take(state)), {
      complete(failure) {
        if (failure !== undefined) setTimeout(() => follow(module, take, service), DAMAGED_RETRY_MS).unref();
      },
    });
  };
  return follow;
}

export function isServiceFailure(result: unknown): result is ServiceFailure {
  return (result as ServiceFailure | undefined)?.kind === 'serviceFailure';
}

function patiently<Result>(
  attempt: (completion: Completion<Result>) => void,
  isEarly: ReadonlySet<unknown>,
  clock: TimerClock,
): Promise<Result> {
  return new Promise((resolve) => {
    const endMs = clock.nowMs() + PATIENCE_MS;
    const completion = {
      complete(result: Result): void {
        if (isEarly.has(failureCodeOf(result)) && clock.nowMs() < endMs)
          clock.setTimeout(() => attempt(completion), RETRY_MS).unref();
        else resolve(result);
      },
    };
    attempt(completion);
  });
}

function failureCodeOf(result: unknown): string | undefined {
  if (isServiceFailure(result)) return result.code;
  return (result as StateResult | undefined)?.kind === 'failure'
    ? (result as Failure).reason.code
    : undefined;
}
