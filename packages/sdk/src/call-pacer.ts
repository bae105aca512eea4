/**
 * Limits the calls that a connection has under way, so that a program may begin any number at once. The others wait here, and
 * their timeout begins when they leave. Calls go in lanes, so that a flood in one lane, or a lane that hangs, does not hold up the others.
 */

import { CallFailure } from '@synod/client/call-failure.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { mayPass } from '@synod/client/patience.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { TimeoutError } from './errors.ts';

/** The most weight under way. While it is used up, each busy lane still gets an equal share of it. */
const WINDOW_WEIGHT = 1_024;
/** So many bytes weigh as much as one operation. */
const WEIGHT_BYTES = 4_096;

/** Calls of one lane leave in their order. */
export interface Pace {
  readonly lane: string;
  readonly operations: number;
  readonly bytes: number;
}

interface WaitingCall {
  readonly sinceMs: number;
  readonly send: (usedMs: number) => void;
  readonly reject: (error: Error) => void;
  next: WaitingCall | undefined;
}

interface Lane {
  readonly name: string;
  /** Of its calls under way. It has some whenever calls wait. */
  weight: number;
  /** When a member last answered while calls waited. */
  answeredMs: number;
  first: WaitingCall | undefined;
  last: WaitingCall | undefined;
}

export class CallPacer {
  private readonly client: Pick<EtcdClient, 'clock' | 'options'>;
  private readonly lanes = new Map<string, Lane>();
  /** Of all lanes. */
  private weight = 0;

  constructor(client: CallPacer['client']) {
    this.client = client;
  }

  /**
   * Rejects with TimeoutError if the call has waited for half its timeout without an answer in its lane.
   * @param call gets the time that it has waited without an answer, which counts against its timeout
   */
  run<Answer>(
    { lane: name, operations, bytes }: Pace,
    call: (usedMs: number) => Promise<Answer>,
  ): Promise<Answer> {
    const weight = operations + Math.floor(bytes / WEIGHT_BYTES);
    const lane = this.lanes.get(name) ?? this.open(name);
    if (lane.first === undefined && this.hasRoom(lane)) return this.track(lane, weight, call(0));
    return new Promise((resolve, reject) => {
      const send = (usedMs: number): void => resolve(this.track(lane, weight, call(usedMs)));
      const waiting = { sinceMs: this.client.clock.nowMs(), send, reject, next: undefined };
      if (lane.last === undefined) lane.first = waiting;
      else lane.last.next = waiting;
      lane.last = waiting;
    });
  }

  private open(name: string): Lane {
    const lane = { name, weight: 0, answeredMs: Number.NEGATIVE_INFINITY, first: undefined, last: undefined };
    this.lanes.set(name, lane);
    return lane;
  }

  private hasRoom({ weight }: Lane): boolean {
    return this.weight < WINDOW_WEIGHT || weight < WINDOW_WEIGHT / this.lanes.size;
  }

  private track<Answer>(lane: Lane, weight: number, answer: Promise<Answer>): Promise<Answer> {
    lane.weight += weight;
    this.weight += weight;
    answer.then(
      () => this.ended(lane, weight, true),
      (error: unknown) => this.ended(lane, weight, isRefusal(error)),
    );
    return answer;
  }

  private ended(lane: Lane, weight: number, wasAnswered: boolean): void {
    lane.weight -= weight;
    this.weight -= weight;
    if (lane.first !== undefined) this.moveOn(lane, wasAnswered);
    if (lane.weight === 0) this.lanes.delete(lane.name);
  }

  private moveOn(lane: Lane, wasAnswered: boolean): void {
    const { clock, options } = this.client;
    const nowMs = clock.nowMs();
    if (wasAnswered) lane.answeredMs = nowMs;
    let stalled: TimeoutError | undefined;
    for (let waiting = lane.first; waiting !== undefined; waiting = lane.first) {
      const usedMs = nowMs - Math.max(waiting.sinceMs, lane.answeredMs);
      // With less time left, it would probably end as unknown.
      const isLate = usedMs >= options.commandTimeoutMs / 2;
      if (!isLate && !this.hasRoom(lane)) return;
      lane.first = waiting.next;
      if (lane.first === undefined) lane.last = undefined;
      if (isLate) {
        stalled ??= new TimeoutError(
          'The call was not sent, because the cluster has not answered the calls before it',
        );
        waiting.reject(stalled);
      } else waiting.send(usedMs);
    }
  }
}

/** A refusal is an answer too. */
function isRefusal(error: unknown): boolean {
  return error instanceof CallFailure && error.status.code !== STATUS.cancelled && !mayPass(error);
}
