/**
 * Holds clients' calls until a member that has just started has applied what the cluster committed before. Until then its state is
 * old: acknowledged writes are missing, a watch from now on would report them as new, and users and permissions are outdated. etcd
 * serves no client before that either.
 *
 * Without a leader the gate opens after three election timeouts. So a member of a cluster that lost its majority still answers
 * serializable reads and can be backed up. A managed member whose state does not have authentication yet stays closed (MC8).
 *
 * Later, calls that need the log wait here too while the member takes a snapshot. If a snapshot takes long, the calls that wait are
 * refused. None of them has been forwarded, so their clients may send even a write to another member.
 */
import { HAS_OTHERS_HEADER, RPC } from '@synod/client/rpc.ts';
import type { CoordinationService, LeaderListener } from '@synod/coordination/service/service-api.ts';
import { SYSTEM_CLOCK, type Timer, type TimerClock } from '@synod/network/timers/timer-clock.ts';
import { ETCD_ERRORS } from './calls/error-table.ts';
import { requiresLeader } from './calls/etcd-context.ts';
import { ELECTION_TIMEOUTS_WITHOUT_LEADER, SEND_ON_INTERVAL_MS } from './calls/limits.ts';
import type {
  CallMetadata,
  FailingCall,
  RpcMethod,
  RpcTable,
  StreamCall,
  StreamListener,
} from './calls/rpc.ts';
import { CatchingUp, type CatchingUpParts, needsCurrentState, sendOn } from './catching-up.ts';
import { WaitingStream } from './waiting-stream.ts';

/** These tell how far a start has come. */
const ALWAYS_ANSWERED = /^\/(grpc\.health\.v1\.Health\/|etcdserverpb\.Maintenance\/Status$)/;

type Leaders = Pick<
  CoordinationService,
  'hasLeader' | 'isLearner' | 'authEnabled' | 'addLeaderListener' | 'removeLeaderListener'
> &
  CatchingUpParts['service'];

/** Ends the wait of a call. */
type Release = (how: 'serve' | 'sendOn') => void;

export class StartGate implements LeaderListener {
  private readonly service: Leaders;
  private readonly timeoutMs: number;
  private readonly isManaged: boolean;
  /** Monotonic. */
  private isOpen = false;
  private readonly waiting: Release[] = [];
  private readonly catchingUp: CatchingUp;
  /** Runs while calls wait. */
  private sendOnTimer: Timer | undefined;
  /** Runs while no leader is known and the gate is closed. */
  private timer: Timer | undefined;
  private readonly clock: TimerClock;

  constructor(
    service: Leaders,
    options: { readonly electionTimeoutMs: number; readonly isManaged?: true; readonly clock?: TimerClock },
  ) {
    this.service = service;
    this.isManaged = options.isManaged === true;
    this.clock = options.clock ?? SYSTEM_CLOCK;
    this.timeoutMs = ELECTION_TIMEOUTS_WITHOUT_LEADER * options.electionTimeoutMs;
    const ended = (): void => {
      if (this.isOpen) this.release('serve');
    };
    this.catchingUp = new CatchingUp({
      service,
      clock: this.clock,
      electionTimeoutMs: options.electionTimeoutMs,
      ended,
    });
    service.addLeaderListener(this);
    this.leaderKnown(service.hasLeader);
  }

  /** Puts the calls behind the gate. */
  guard(methods: RpcTable): RpcTable {
    return new Map(
      [...methods].map(([path, method]) => [
        path,
        ALWAYS_ANSWERED.test(path) ? method : this.held(path, method),
      ]),
    );
  }

  /** Serves the calls that wait, and all later ones at once. */
  open(): void {
    if (this.isOpen) return;
    this.isOpen = true;
    this.stop();
    this.release('serve');
  }

  leaderKnown(known: boolean): void {
    this.clock.clear(this.timer);
    const giveUp = (): void =>
      this.isManaged && !this.service.authEnabled ? this.leaderKnown(false) : this.open();
    this.timer = known ? undefined : this.clock.setTimeout(giveUp, this.timeoutMs);
    this.timer?.unref();
  }

  /** Stops the timers. The gRPC layer ends the calls that still wait. */
  stop(): void {
    this.service.removeLeaderListener(this);
    this.clock.clear(this.timer);
    this.timer = undefined;
    this.clock.clear(this.sendOnTimer);
    this.sendOnTimer = undefined;
  }

  private release(how: Parameters<Release>[0]): void {
    for (const release of this.waiting.splice(0)) release(how);
  }

  private wait(release: Release): void {
    this.waiting.push(release);
    if (this.sendOnTimer === undefined) this.sendOnLater();
  }

  private sendOnLater(): void {
    this.sendOnTimer = this.clock.setTimeout(() => {
      this.sendOnTimer = undefined;
      if (this.waiting.length === 0) return;
      if (this.catchingUp.isLong()) this.release('sendOn');
      else this.sendOnLater();
    }, SEND_ON_INTERVAL_MS);
    this.sendOnTimer.unref();
  }

  /** For a member that serves. The calls that it refuses anyway go on, and so does a sign-in that may be local (A16). */
  private waitsForSnapshot(path: string, call: CallMetadata, message: Uint8Array): boolean {
    if (!this.catchingUp.isBehind() || this.service.isLearner) return false;
    if (!this.service.hasLeader && (requiresLeader(call) || path === RPC.authenticate.path)) return false;
    return needsCurrentState(path, message);
  }

  private held(path: string, method: RpcMethod): RpcMethod {
    if (method.kind === 'unary') {
      const { handler } = method;
      return {
        kind: 'unary',
        handler: (call) => {
          if (this.isOpen && !this.waitsForSnapshot(path, call, call.message)) {
            handler(call);
            return;
          }
          if (!this.isOpen && (this.service.hasLeader || requiresLeader(call)) && sendsAway(call)) return;
          let isOver = false;
          call.onCancel = () => {
            isOver = true;
          };
          this.wait((how) => {
            if (isOver) return;
            call.onCancel = undefined;
            if (how === 'serve') handler(call);
            else sendOn(path, call);
          });
        },
      };
    }
    const { open } = method;
    return {
      kind: 'stream',
      open: (call) => {
        if (this.isOpen) return path === RPC.rangeStream.path ? this.heldRange(call, open) : open(call);
        const stream = new WaitingStream(call);
        if (requiresLeader(call) && sendsAway(call)) return stream;
        this.wait((how) => stream.serve(() => (how === 'serve' ? open(call) : void sendOn(path, call))));
        return stream;
      },
    };
  }

  /** A RangeStream waits as a Range does. Its request comes after the call has begun. */
  private heldRange(call: StreamCall, open: (call: StreamCall) => StreamListener): StreamListener {
    if (!this.catchingUp.isBehind()) return open(call);
    const { path } = RPC.range;
    const stream = new WaitingStream(call, (request) => {
      const release: Release = (how) =>
        stream.serve(() => (how === 'serve' ? open(call) : void sendOn(path, call)));
      if (this.waitsForSnapshot(path, call, request)) this.wait(release);
      else release('serve');
    });
    return stream;
  }
}

/** A catch-up can take minutes. After this error, a client sends even a write to its next member. */
function sendsAway(call: CallMetadata & FailingCall): boolean {
  if (call.metadata(HAS_OTHERS_HEADER) === undefined) return false;
  call.fail(ETCD_ERRORS.noLeader.grpcCode, ETCD_ERRORS.noLeader.text);
  return true;
}
