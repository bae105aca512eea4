/** A lease that is renewed in the background until it is closed. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { LeaseId } from '@synod/coordination/state/values.ts';
import { timerMs } from '@synod/network/timers/timer-clock.ts';
import { CallFailure } from './call-failure.ts';
import type { EtcdClient, EtcdStream } from './etcd-client.ts';
import type { LeaseKeepAliveResponse } from './etcd-messages.ts';
import { LEASE_RENEWALS_PER_TTL, RETRY_DELAY_MS_MAX, RETRY_DELAY_MS_MIN } from './limits.ts';
import { mayPass } from './patience.ts';
import { RPC } from './rpc.ts';

export class LeaseSession {
  readonly client: EtcdClient;
  readonly lease: LeaseId;
  /**
   * Resolves with the reason when the lease is lost: its keys are deleted, or will be. Never resolves after `close`.
   */
  readonly lost: Promise<string>;
  private readonly stop = new AbortController();

  private constructor(client: EtcdClient, lease: LeaseId) {
    this.client = client;
    this.lease = lease;
    this.lost = new Promise((resolve) => {
      this.renew().then((why) => {
        if (!this.stop.signal.aborted) resolve(why);
      });
    });
  }

  /** @throws CallFailure */
  static async open(client: EtcdClient, ttlSeconds: number): Promise<LeaseSession> {
    const { ID } = await client.call(RPC.leaseGrant, { TTL: ttlSeconds });
    return new LeaseSession(client, ID);
  }

  /** Revokes the lease, which deletes its keys. */
  async close(): Promise<void> {
    this.stop.abort();
    try {
      await this.client.call(RPC.leaseRevoke, { ID: this.lease });
    } catch (error) {
      // If it is not found, it has expired already. If the cluster is unreachable, it will expire.
      if (!(error instanceof CallFailure)) throw error;
    }
  }

  private async renew(): Promise<string> {
    try {
      for await (const _answer of leaseRenewals(this.client, this.lease, this.stop.signal));
    } catch (error) {
      if (!(error instanceof CallFailure)) throw error;
      return error.message;
    }
    return 'the lease is over';
  }
}

/** Yields each answer. Ends when the lease has expired or at the signal. @throws CallFailure */
export async function* leaseRenewals(
  client: EtcdClient,
  lease: LeaseId,
  stop: AbortSignal = new AbortController().signal,
): AsyncGenerator<LeaseKeepAliveResponse> {
  const renewal = new Renewal(client);
  // A race with one lasting promise would keep every answer in memory.
  let giveUp: ((answer: undefined) => void) | undefined;
  stop.addEventListener('abort', () => giveUp?.(undefined), { once: true });
  // The TTL is not known yet.
  let aliveUntilMs = performance.now() + client.options.commandTimeoutMs;
  let retryMs = RETRY_DELAY_MS_MIN;
  try {
    while (!stop.aborted) {
      const stopped = new Promise<undefined>((resolve) => {
        giveUp = resolve;
      });
      const answer = await Promise.race([renewal.ask(lease), stopped]);
      if (answer === undefined) return;
      if ('failure' in answer) {
        if (!answer.mayGoOn || performance.now() >= aliveUntilMs) throw answer.failure;
        await pause(retryMs, stop);
        retryMs = Math.min(2 * retryMs, RETRY_DELAY_MS_MAX);
        continue;
      }
      retryMs = RETRY_DELAY_MS_MIN;
      // A TTL of 0 means that the lease has expired.
      if (answer.TTL <= 0) return;
      aliveUntilMs = performance.now() + answer.TTL * 1000;
      yield answer;
      await pause((answer.TTL * 1000) / LEASE_RENEWALS_PER_TTL, stop);
    }
  } finally {
    renewal.close();
  }
}

interface Unanswered {
  readonly failure: CallFailure;
  /** The next attempt may succeed. */
  readonly mayGoOn: boolean;
}

/** Sends one renewal at a time, on the same stream while it lasts. */
class Renewal {
  private readonly client: EtcdClient;
  private stream: EtcdStream<{ readonly ID: LeaseId }> | undefined = undefined;
  /** Why the stream ended; undefined while it is open. */
  private end: Unanswered | undefined = undefined;
  private answered: (answer: LeaseKeepAliveResponse | Unanswered) => void = () => undefined;
  private closed = false;

  constructor(client: EtcdClient) {
    this.client = client;
  }

  async ask(lease: LeaseId): Promise<LeaseKeepAliveResponse | Unanswered> {
    try {
      if (this.stream === undefined || this.end !== undefined) await this.open();
    } catch (error) {
      if (!(error instanceof CallFailure)) throw error;
      return { failure: error, mayGoOn: mayPass(error) };
    }
    return await new Promise((resolve) => {
      this.answered = resolve;
      if (this.end === undefined) this.stream?.send({ ID: lease });
      else resolve(this.end);
    });
  }

  close(): void {
    this.closed = true;
    this.stream?.cancel();
  }

  private async open(): Promise<void> {
    this.end = undefined;
    this.stream = await this.client.stream(RPC.leaseKeepAlive, {
      onMessage: (answer) => this.answered(answer),
      onEnd: (status, mayGoOn) => {
        this.end = { failure: new CallFailure('call', status), mayGoOn };
        this.answered(this.end);
      },
    });
    if (this.closed) this.stream.cancel();
  }
}

/** Waits, or returns early at the signal. */
async function pause(milliseconds: number, stop: AbortSignal): Promise<void> {
  await sleep(timerMs(milliseconds), undefined, { signal: stop }).catch(() => undefined);
}
