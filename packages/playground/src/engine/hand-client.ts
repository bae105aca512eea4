/** Sends the writes and reads of a user to the members' services, and keeps the answers. */
import { type CommandResult, putCommand, type RangeResult, rangeQuery } from '@synod/coordination';
import type { ServiceErrorCode, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { World } from '@synod/simulator/run/world.ts';
import type { ClientAction } from './action.ts';
import { bytesOf, describePair, keyOf } from './text-bytes.ts';

export interface HandRequest {
  readonly number: number;
  readonly action: ClientAction;
  readonly askedMs: number;
  /** Leaves `waiting` once. `stale`: the key had a newer committed value when the client asked. */
  status: 'waiting' | 'done' | 'stale' | 'failed';
  answer: string;
  tookMs: number | undefined;
}

const FAILURE_TEXTS: Partial<Record<ServiceErrorCode, string>> = {
  noLeader: 'no leader',
  leaderChanged: 'leader changed',
  timeout: 'timed out',
  timeoutLeaderFailed: 'timed out',
  timeoutConnectionLost: 'timed out',
  timeoutWaitingForApply: 'timed out',
};

export class HandClient {
  /** Oldest first. */
  readonly requests: HandRequest[] = [];
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
  }

  send(action: ClientAction): void {
    const { servers: members, queue, reference, commandLog } = this.world;
    const number = this.requests.length;
    const request: HandRequest = {
      number,
      action,
      askedMs: queue.nowMs,
      status: 'waiting',
      answer: 'waiting',
      tookMs: undefined,
    };
    this.requests.push(request);
    const member = members[action.place]!;
    const service = member.life?.service;
    if (service === undefined) {
      this.end(request, 'failed', 'connection refused');
      return;
    }
    const key = keyOf(action.key);
    const query = rangeQuery({ from: key, to: undefined });
    const committed = reference.range(query, commandLog.last);
    const revisionMin = committed.kind === 'range' ? (committed.records[0]?.modRevision ?? 0) : 0;
    const complete = (result: Answer): void => this.answered(request, result, revisionMin);
    member.run(() => {
      if (action.kind === 'put') service.submit(putCommand(key, bytesOf(action.value)), { complete });
      else service.range(query, action.kind === 'get', { complete });
    });
  }

  memberEnded(place: number): void {
    for (const request of this.requests)
      if (request.action.place === place) this.end(request, 'failed', 'connection lost');
  }

  private answered(request: HandRequest, result: Answer, revisionMin: number): void {
    if (result.kind === 'serviceFailure')
      this.end(request, 'failed', FAILURE_TEXTS[result.code] ?? result.code);
    else if (result.kind === 'failure') this.end(request, 'failed', result.reason.code);
    else if (result.kind !== 'range') this.end(request, 'done', 'OK');
    else {
      const [record] = result.records;
      const answer = record === undefined ? 'no such key' : describePair(record);
      this.end(request, result.revision < revisionMin ? 'stale' : 'done', answer);
    }
  }

  private end(request: HandRequest, status: HandRequest['status'], answer: string): void {
    if (request.status !== 'waiting') return;
    request.status = status;
    request.answer = answer;
    request.tookMs = this.world.queue.nowMs - request.askedMs;
  }
}

type Answer = CommandResult | RangeResult | ServiceFailure;
