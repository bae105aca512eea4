/**
 * Ends streams whose clients require a leader when none was known for three election timeouts. Ending them at once would cost more,
 * because clients then open them all again.
 */
import type { LeaderListener } from '@synod/coordination/service/service-api.ts';
import type { Timer } from '@synod/network/timers/timer-clock.ts';
import { type EtcdContext, requiresLeader } from '../calls/etcd-context.ts';
import { ELECTION_TIMEOUTS_WITHOUT_LEADER } from '../calls/limits.ts';
import type { StreamCall } from '../calls/rpc.ts';

/** A stream that may require a leader. */
export interface LeaderBoundStream {
  readonly call: StreamCall;
  /** The stream releases what it holds. Afterwards its call is failed. */
  leaderLost(): void;
}

export class LeaderRequirement implements LeaderListener {
  private readonly context: EtcdContext;
  private readonly streams = new Set<LeaderBoundStream>();
  /** Runs while no leader is known. */
  private timer: Timer | undefined;

  constructor(context: EtcdContext) {
    this.context = context;
    context.service.addLeaderListener(this);
  }

  opened(stream: LeaderBoundStream): void {
    this.streams.add(stream);
  }

  closed(stream: LeaderBoundStream): void {
    this.streams.delete(stream);
  }

  leaderKnown(known: boolean): void {
    if (known) {
      this.context.clock.clear(this.timer);
      this.timer = undefined;
    } else if (this.timer === undefined) {
      const { options, service } = this.context;
      const timeoutMs = ELECTION_TIMEOUTS_WITHOUT_LEADER * options.electionTimeoutMs * service.distanceFactor;
      this.timer = this.context.clock.setTimeout(() => this.endLeaderBound(), timeoutMs);
      this.timer.unref();
    }
  }

  /** Stops the timer and forgets the streams. The gRPC layer ends their calls. */
  stop(): void {
    this.context.service.removeLeaderListener(this);
    this.context.clock.clear(this.timer);
    this.timer = undefined;
    this.streams.clear();
  }

  /** Clients resume a stream after this error, and must show valid credentials for that. */
  interruptAll(): void {
    this.end([...this.streams], 'leaderChanged');
  }

  private endLeaderBound(): void {
    this.timer = undefined;
    this.end(
      [...this.streams].filter(({ call }) => requiresLeader(call)),
      'noLeader',
    );
  }

  private end(streams: readonly LeaderBoundStream[], code: 'noLeader' | 'leaderChanged'): void {
    for (const stream of streams) {
      this.streams.delete(stream);
      stream.leaderLost();
      this.context.fail(stream.call, code);
    }
  }
}
