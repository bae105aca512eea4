/**
 * A watch that survives lost connections and expired tokens: it continues after the last revision that it has seen,
 * so no event is missed or repeated. If the cluster no longer knows that revision, because its data was restored from
 * a backup or replaced, the watch ends as if the revision had been compacted.
 */
import { STATUS } from '@synod/network/grpc/status.ts';
import { CallFailure } from './call-failure.ts';
import type { EtcdClient, EtcdStream } from './etcd-client.ts';
import type { WatchCreateRequest, WatchRequest, WatchResponse } from './etcd-messages.ts';
import { RETRY_DELAY_MS_MAX, RETRY_DELAY_MS_MIN, WATCH_ANSWERS_WAITING_MAX } from './limits.ts';
import { answerAtLast, mayPass } from './patience.ts';
import { RPC } from './rpc.ts';

export interface WatcherOptions {
  /** Once the watch has begun, it waits without limit for an endpoint that can be reached. */
  readonly isPatient?: boolean;
  /** Called once, when a server has created the watch. Changes from this revision on will arrive. */
  readonly onBegin?: (revision: number) => void;
}

export class ResumingWatcher {
  private readonly client: EtcdClient;
  private readonly request: Partial<WatchCreateRequest>;
  private readonly isPatient: boolean;
  private readonly onBegin: WatcherOptions['onBegin'];
  private stream: EtcdStream<WatchRequest> | undefined = undefined;
  /** Where to continue after a loss; 0: nothing was seen yet, and the server chooses. */
  private nextRevision: number;
  private waiting: WatchResponse[] = [];
  private ended: CallFailure | 'closed' | 'lost' | undefined = undefined;
  private wake: () => void = () => undefined;
  private closed = false;
  private readonly untilClosed: Promise<void>;
  private tellClosed: () => void = () => undefined;
  /** A server has created the watch at least once. */
  private hasBegun = false;
  /** The highest revision that any member has reported. */
  private seenRevision = 0;
  /** A server has refused the watch for lack of a permission, since it last sent events. */
  private wasDenied = false;
  /** Progress was requested before there was a stream. */
  private wantsProgress = false;

  constructor(client: EtcdClient, request: Partial<WatchCreateRequest>, options: WatcherOptions = {}) {
    this.client = client;
    this.isPatient = options.isPatient === true;
    this.onBegin = options.onBegin;
    this.request = request;
    this.nextRevision = request.start_revision ?? 0;
    this.untilClosed = new Promise((resolve) => (this.tellClosed = resolve));
  }

  /**
   * Yields events and progress in order. Ends after an answer with `canceled`, or after `close`.
   * @throws CallFailure
   */
  async *answers(): AsyncGenerator<WatchResponse> {
    let delayMs = RETRY_DELAY_MS_MIN;
    while (!this.closed) {
      const failure = await Promise.race([this.open().catch((error: unknown) => error), this.untilClosed]);
      if (this.closed) return;
      if (failure !== undefined) {
        if (!this.isPatient || !this.hasBegun || !mayPass(failure)) throw failure;
        this.ended = 'lost';
      }
      for (;;) {
        const received = this.waiting.shift();
        if (received !== undefined) {
          if (this.waiting.length === 0) this.stream?.resume();
          delayMs = RETRY_DELAY_MS_MIN;
          const { created, canceled, header } = received;
          const answer = created || canceled ? await this.checked(received) : received;
          this.seenRevision = Math.max(this.seenRevision, header?.revision ?? 0);
          if (answer === undefined) continue;
          yield answer;
          if (answer.canceled) {
            this.close();
            return;
          }
        } else if (this.ended === undefined)
          await new Promise<void>((resolve) => (this.wake = () => resolve()));
        else break;
      }
      if (this.ended instanceof CallFailure) throw this.ended;
      if (this.ended === 'lost') await Promise.race([this.client.clock.pause(delayMs), this.untilClosed]);
      delayMs = Math.min(2 * delayMs, RETRY_DELAY_MS_MAX);
    }
  }

  /** Requests an answer without events that tells how far the watch has come. */
  requestProgress(): void {
    if (this.stream === undefined) this.wantsProgress = true;
    else this.stream.send({ progress_request: {} });
  }

  /** Closes the watch at the signal, even if that was given before. */
  closeAt(signal: AbortSignal): void {
    if (signal.aborted) {
      this.close();
      return;
    }
    const close = (): void => this.close();
    signal.addEventListener('abort', close, { once: true });
    // The signal may live much longer than this watch.
    this.untilClosed.then(() => signal.removeEventListener('abort', close));
  }

  close(): void {
    this.closed = true;
    this.ended = 'closed';
    this.stream?.cancel();
    this.tellClosed();
    this.wake();
  }

  /** Returns undefined if the watch goes on. */
  private async checked(answer: WatchResponse): Promise<WatchResponse | undefined> {
    const { canceled, cancel_reason, header } = answer;
    if (!canceled) {
      if ((header?.revision ?? 0) >= this.seenRevision) return undefined;
      // The member lags behind, or the cluster was restored.
      const present = await this.presentRevision();
      return present === undefined || present >= this.seenRevision
        ? undefined
        : replacedHistory(answer, { present, seen: this.seenRevision });
    }
    // For etcd before 3.5.5 this can also mean that the token has expired. A read tells, and gets a new token.
    const isDoubtful = cancel_reason.includes('permission denied') && !this.wasDenied;
    if (!isDoubtful || this.client.options.user === undefined) return answer;
    this.wasDenied = true;
    try {
      await this.presentRevision();
    } catch {
      return answer;
    }
    this.stream?.cancel();
    this.ended = 'lost';
    return undefined;
  }

  /** The revision of the cluster, not that of a member that lags behind. Undefined if the watch was closed meanwhile. */
  private async presentRevision(): Promise<number | undefined> {
    const { key = '', range_end = '' } = this.request;
    const request = { key, range_end, count_only: true };
    const stop = new AbortController();
    this.untilClosed.then(() => stop.abort());
    const ask = () => this.client.call(RPC.range, request, { signal: stop.signal });
    return (await answerAtLast(this.client, ask, stop.signal))?.header?.revision;
  }

  private async open(): Promise<void> {
    this.ended = undefined;
    this.stream = await this.client.stream(
      RPC.watch,
      {
        onMessage: (answer) => this.take(answer),
        onEnd: ({ code, text }, mayGoOn) => {
          if (this.ended !== undefined) return;
          // As in etcd's client, other members are tried after failures that may not happen there.
          const wasReset = code === STATUS.internal && this.hasBegun;
          const isLost = mayGoOn || wasReset || code === STATUS.cancelled || code === STATUS.ok;
          this.ended = isLost ? 'lost' : new CallFailure('call', { code, text });
          this.wake();
        },
      },
      { needsLeader: true },
    );
    if (this.closed) this.stream.cancel();
    else {
      this.stream.send({ create_request: { ...this.request, start_revision: this.nextRevision } });
      if (this.wantsProgress) this.requestProgress();
      this.wantsProgress = false;
    }
  }

  private take(answer: WatchResponse): void {
    // The server refused the watch and not the stream.
    if (answer.canceled && this.stream?.isTokenEnded(answer.cancel_reason) === true) {
      this.ended = 'lost';
      this.stream.cancel();
      this.wake();
      return;
    }
    const isFirst = !this.hasBegun;
    if (!answer.canceled) this.hasBegun = true;
    const revision = answer.header?.revision ?? 0;
    const last = answer.events.at(-1)?.kv?.mod_revision;
    if (answer.created) {
      if (this.nextRevision === 0) this.nextRevision = revision + 1;
      if (isFirst && !answer.canceled) this.onBegin?.(this.nextRevision);
    } else if (last !== undefined) {
      this.nextRevision = last + 1;
      this.wasDenied = false;
    }
    // Progress that was requested belongs to no watch. Older releases of etcd report it before they have sent all events.
    else if (!answer.canceled && answer.watch_id >= 0)
      this.nextRevision = Math.max(this.nextRevision, revision + 1);
    this.waiting.push(answer);
    if (this.waiting.length >= WATCH_ANSWERS_WAITING_MAX) this.stream?.pause();
    this.wake();
  }
}

/** The answer that a server gives for compacted revisions, so that readers do the same: read the present state. */
function replacedHistory(
  created: WatchResponse,
  { present, seen }: { readonly present: number; readonly seen: number },
): WatchResponse {
  const cancel_reason = `the cluster went back from revision ${seen} to ${present}, as after a restored backup`;
  return { ...created, created: false, canceled: true, compact_revision: present, cancel_reason };
}
