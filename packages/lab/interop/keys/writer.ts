/**
 * Keeps a fixed number of puts in flight to all members and records the acknowledged ones. Writes each key only once and never
 * retries, so a test can detect duplicated and lost writes. A put without an answer has an unknown outcome.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberProcess } from '../../harness/member-process.ts';
import { GrpcChannel } from './grpc/channel.ts';
import { PUT, putRequest, revisionOf } from './grpc/key-value.ts';

export interface Acknowledged {
  readonly value: string;
  readonly revision: number;
}

/** A put that is not answered within this time has an unknown outcome. */
const PUT_TIMEOUT_MS = 1_000;
/** Pause after a failed put or at a stopped member. */
const BACKOFF_MS = 10;

export class Writer {
  readonly prefix: string;
  /** Key → acknowledged put. Only grows. */
  readonly acknowledged = new Map<string, Acknowledged>();
  /** Number of puts that failed or were not answered. Only grows. */
  unknownOutcomes = 0;
  private readonly members: readonly MemberProcess[];
  private readonly channels: GrpcChannel[];
  private readonly timeoutMs: number;
  /** Each lane rests for this time after a put. */
  private readonly pauseMs: number | undefined;
  private started = 0;
  private stopping = false;
  private readonly lanes: Promise<void>[];
  private readonly waiting: { readonly startedAfterMs: number; readonly resolve: (atMs: number) => void }[] =
    [];

  constructor(
    members: readonly MemberProcess[],
    options: { prefix: string; inFlight: number; timeoutMs?: number; pauseMs?: number },
  ) {
    this.pauseMs = options.pauseMs;
    this.timeoutMs = options.timeoutMs ?? PUT_TIMEOUT_MS;
    this.members = members;
    this.prefix = options.prefix;
    this.channels = members.map((member) => new GrpcChannel(member));
    this.lanes = Array.from({ length: options.inFlight }, (_, lane) => this.runLane(lane));
  }

  /** Resolves when a put started after this call is acknowledged, with the time of performance.now(). */
  nextAcknowledged(): Promise<number> {
    return new Promise((resolve) => this.waiting.push({ startedAfterMs: performance.now(), resolve }));
  }

  /** Starts no more puts and waits for those in flight. */
  async stop(): Promise<void> {
    this.stopping = true;
    await Promise.all(this.lanes);
    for (const channel of this.channels) channel.close();
  }

  private async runLane(lane: number): Promise<void> {
    for (let turn = lane; !this.stopping; turn++) {
      const at = turn % this.members.length;
      if (!this.members[at]!.isRunning) {
        await sleep(BACKOFF_MS);
        continue;
      }
      if (!this.channels[at]!.isOpen) this.channels[at] = new GrpcChannel(this.members[at]!);
      await this.putOnce(this.channels[at]!);
      if (this.pauseMs !== undefined) await sleep(this.pauseMs);
    }
  }

  private async putOnce(channel: GrpcChannel): Promise<void> {
    const key = `${this.prefix}${String(this.started++).padStart(8, '0')}`;
    const value = `value of ${key}`;
    const startedMs = performance.now();
    const answer = await channel.unary(PUT, putRequest(key, value), this.timeoutMs);
    if (answer.status !== 0) {
      this.unknownOutcomes++;
      await sleep(BACKOFF_MS);
      return;
    }
    this.acknowledged.set(key, { value, revision: revisionOf(answer) });
    const nowMs = performance.now();
    for (let at = this.waiting.length - 1; at >= 0; at--) {
      if (this.waiting[at]!.startedAfterMs > startedMs) continue;
      this.waiting[at]!.resolve(nowMs);
      this.waiting.splice(at, 1);
    }
  }
}
