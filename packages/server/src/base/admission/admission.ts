/**
 * Shares one thread's time and memory among its clients (docs/internals/spec/admission.md). Every request of every protocol
 * begins here.
 */

import type { ServerResponse } from 'node:http';
import { acceptedCount } from '@synod/network/sockets/open-port.ts';
import { SYSTEM_CLOCK, type TimerClock } from '@synod/network/timers/timer-clock.ts';
import { afterPromises, atTurnEnd } from '@synod/network/timers/turn-end.ts';
import type { TurnClock } from '@synod/runtime/time/spare-time.ts';
import { ByteBudget } from './byte-budget.ts';
import { Lanes, type LoadTables, type RequestKind } from './lanes.ts';
import {
  ANSWER_BYTES_MAX,
  ANSWER_SHARE,
  STANDING_BYTES_MAX,
  STANDING_SHARE,
  UNDER_WAY_BYTES_MAX,
  UNDER_WAY_SHARE,
} from './limits.ts';
import { LongAnswers } from './long-answers.ts';
import { Turns } from './turns.ts';
import { Work, type WorkParts } from './work.ts';
import { WriteWindows } from './write-windows.ts';

const SYSTEM_TURN_CLOCK: TurnClock = {
  nowMs: SYSTEM_CLOCK.nowMs,
  defer: atTurnEnd,
  acceptedCount,
  afterPromises,
};

/** Plain data, so that other threads and processes can report theirs. */
export interface AdmissionFigures {
  /** Jobs that wait for time, and requests that wait for memory or for their client's earlier ones. */
  readonly waiting: Readonly<Record<'time' | 'memory', number>>;
  readonly heldBytes: number;
  readonly bytesMax: number;
  /** These only rise. */
  readonly busyMs: number;
  readonly waitedMs: number;
  readonly refusals: Readonly<WorkParts['refusals']>;
}

/** The memory that one client keeps standing between its requests. */
export interface StandingMemory {
  /** @returns false, and counts nothing, if the client's owner would have more than its share */
  take(bytes: number): boolean;
  give(bytes: number): void;
  /** For a client that has left: takes each step in one of its turns. The first may come at once. */
  tearDown(steps: Iterator<unknown>): void;
}

interface AdmissionParts {
  readonly parts: WorkParts;
  readonly standingBudget: ByteBudget;
  /** Empty for the cluster's own clients. */
  readonly namespace: string;
}

const READING: RequestKind = { name: '(reading long requests)' };
const TEARING_DOWN: RequestKind = { name: '(ending watches)' };

export class Admission {
  /** A budget of its own, so that watches leave their owner the memory for its requests. */
  private readonly standingBudget: ByteBudget;
  private readonly parts: WorkParts;
  private readonly namespace: string;

  /**
   * @param memory this thread's part of the member's memory limit in bytes, or what another admission shares with a namespace
   * @param standingBaseBytes the memory of which watches get their share. Default: `memory`
   */
  constructor(
    memory: number | AdmissionParts = Number.POSITIVE_INFINITY,
    timers: TimerClock = SYSTEM_CLOCK,
    standingBaseBytes?: number,
  ) {
    const { parts, standingBudget, namespace } =
      typeof memory === 'number' ? newParts(memory, timers, standingBaseBytes ?? memory) : memory;
    this.parts = parts;
    this.standingBudget = standingBudget;
    this.namespace = namespace;
  }

  /** For the clients of a namespace. Together they get as much as the cluster's own clients. */
  within(namespace: string): Admission {
    return new Admission({ parts: this.parts, standingBudget: this.standingBudget, namespace });
  }

  /** The caller must `end` the result. @param user undefined without authentication */
  begin(kind: RequestKind, address: string | undefined, user = ''): Work {
    return new Work(this.parts, { namespace: this.namespace, user, address, kind });
  }

  /** As `begin`. The result ends with the response. */
  overHttp(kind: RequestKind, response: ServerResponse): Work {
    const work = this.begin(kind, response.req.socket.remoteAddress);
    if (response.destroyed) work.end();
    else response.once('close', () => work.end());
    return work;
  }

  /** As `Work.mayReadOn`, for bytes of a connection that belong to no request yet. */
  mayReadOn(address: string | undefined, user: string | undefined, bytes: number, go: () => void): boolean {
    return this.begin(READING, address, user).mayReadOn(bytes, go);
  }

  /** Counts a further message of a stream as a request in the reports. */
  count(kind: RequestKind, address: string | undefined, user = ''): void {
    this.parts.lanes.of({ namespace: this.namespace, user, address, kind }).requests++;
  }

  /** For a client's watches and blocking queries. */
  standing(address: string | undefined, user = ''): StandingMemory {
    const { standingBudget: budget, parts } = this;
    const owner = user === '' ? parts.lanes.sourceOf(address) : `${this.namespace}/${user}`;
    return {
      take(bytes) {
        if (budget.takeWithinShare(owner, bytes)) return true;
        parts.refusals.busy++;
        return false;
      },
      give: (bytes) => budget.give(owner, bytes),
      tearDown: (steps) => {
        const work = this.begin(TEARING_DOWN, address, user);
        const step = (): void => (steps.next().done === true ? work.end() : work.later(step));
        work.run(step);
      },
    };
  }

  /** All memory that clients hold, under way or standing. It is no stored data. */
  get clientBytes(): number {
    return this.parts.budget.heldBytes + this.standingBudget.heldBytes;
  }

  set isMemoryScarce(isScarce: boolean) {
    this.parts.budget.isScarce = isScarce;
  }

  /** For answers that wait in full sockets after their requests have ended. `more` may be negative. */
  countSocketBytes(more: number): void {
    this.parts.budget.countOwnerless(more);
  }

  /** For bytes that have no request yet, or none any more. They count for their address. */
  readonly memory = {
    /** @returns false if the address now has more than its share */
    take: (address: string | undefined, bytes: number): boolean =>
      this.parts.budget.take(this.parts.lanes.sourceOf(address), bytes),
    give: (address: string | undefined, bytes: number): void =>
      this.parts.budget.give(this.parts.lanes.sourceOf(address), bytes),
  };

  get figures(): AdmissionFigures {
    const { turns, budget, answers, windows, refusals } = this.parts;
    return {
      waiting: {
        time: turns.waitingCount + windows.total('waitingCount'),
        memory: budget.waitingCount + answers.waitingCount,
      },
      heldBytes: budget.heldBytes,
      bytesMax: budget.bytesMax,
      busyMs: turns.busyMs,
      waitedMs: turns.waitedMs,
      refusals: { ...refusals },
    };
  }

  /** What clients hold or wait for. Each figure returns to zero when all clients have left. */
  get outstanding(): Readonly<Record<string, number>> {
    return {
      ...this.figures.waiting,
      bytes: this.parts.budget.heldBytes,
      stalls: this.parts.budget.stalls.size,
      standingBytes: this.standingBudget.heldBytes,
      writeWeight: this.parts.windows.total('weight'),
    };
  }

  /** The heaviest users, addresses and kinds of request of the last 10 to 20 seconds. */
  load(): LoadTables {
    return this.parts.lanes.tables(this.parts.clock.nowMs());
  }
}

function newParts(memoryBytes: number, timers: TimerClock, standingBaseBytes: number): AdmissionParts {
  const clock = timers === SYSTEM_CLOCK ? SYSTEM_TURN_CLOCK : timers;
  const lanes = new Lanes(clock.nowMs());
  const budget = new ByteBudget(Math.min(UNDER_WAY_SHARE * memoryBytes, UNDER_WAY_BYTES_MAX), timers);
  const turns = new Turns(clock, lanes);
  const standingBudget = new ByteBudget(
    Math.min(STANDING_SHARE * standingBaseBytes, STANDING_BYTES_MAX),
    timers,
  );
  const parts = {
    clock,
    lanes,
    budget,
    turns,
    answers: new LongAnswers(budget, Math.min(ANSWER_SHARE * memoryBytes, ANSWER_BYTES_MAX), timers),
    windows: new WriteWindows(clock),
    refusals: { busy: 0, tooLarge: 0, stalled: 0 },
  };
  return { parts, standingBudget, namespace: '' };
}

/** Kinds are compared by identity. So this makes one for each name, which must come from a table of the server. */
export function kindsOf(protocol: string, urgent?: RegExp): (name: string) => RequestKind {
  const kinds = new Map<string, RequestKind>();
  return (name) => {
    const kind = kinds.get(name) ?? { name: `${protocol} ${name}`, isUrgent: urgent?.test(name) === true };
    kinds.set(name, kind);
    return kind;
  };
}
