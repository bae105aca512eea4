/**
 * Holds clients' calls until a member that has just started has applied what the cluster committed before. Until then its state is
 * old: acknowledged writes are missing, a watch from now on would report them as new, and users and permissions are outdated. etcd
 * serves no client before that either.
 *
 * Without a leader the gate opens after three election timeouts. So a member of a cluster that lost its majority still answers
 * serializable reads and can be backed up. A managed member whose state does not have authentication yet stays closed (MC8).
 */
import { HAS_OTHERS_HEADER } from '@synod/client/rpc.ts';
import type { CoordinationService, LeaderListener } from '@synod/coordination/service/service-api.ts';
import { SYSTEM_CLOCK, type Timer, type TimerClock } from '@synod/network/timers/timer-clock.ts';
import { ETCD_ERRORS } from './calls/error-table.ts';
import { requiresLeader } from './calls/etcd-context.ts';
import { ELECTION_TIMEOUTS_WITHOUT_LEADER } from './calls/limits.ts';
import type { CallMetadata, FailingCall, RpcMethod, RpcTable } from './calls/rpc.ts';
import { WaitingStream } from './waiting-stream.ts';

/** These tell how far a start has come. */
const ALWAYS_ANSWERED = /^\/(grpc\.health\.v1\.Health\/|etcdserverpb\.Maintenance\/Status$)/;

type Leaders = Pick<
  CoordinationService,
  'hasLeader' | 'authEnabled' | 'addLeaderListener' | 'removeLeaderListener'
>;

export class StartGate implements LeaderListener {
  private readonly service: Leaders;
  private readonly timeoutMs: number;
  private readonly isManaged: boolean;
  /** Monotonic. */
  private isOpen = false;
  private waiting: (() => void)[] = [];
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
    service.addLeaderListener(this);
    this.leaderKnown(service.hasLeader);
  }

  /** Puts the calls behind the gate. */
  guard(methods: RpcTable): RpcTable {
    return new Map(
      [...methods].map(([path, method]) => [path, ALWAYS_ANSWERED.test(path) ? method : this.held(method)]),
    );
  }

  /** Serves the calls that wait, and all later ones at once. */
  open(): void {
    if (this.isOpen) return;
    this.isOpen = true;
    this.stop();
    const jobs = this.waiting;
    this.waiting = [];
    for (const job of jobs) job();
  }

  leaderKnown(known: boolean): void {
    this.clock.clear(this.timer);
    const giveUp = (): void =>
      this.isManaged && !this.service.authEnabled ? this.leaderKnown(false) : this.open();
    this.timer = known ? undefined : this.clock.setTimeout(giveUp, this.timeoutMs);
    this.timer?.unref();
  }

  /** Stops the timer. The gRPC layer ends the calls that still wait. */
  stop(): void {
    this.service.removeLeaderListener(this);
    this.clock.clear(this.timer);
    this.timer = undefined;
  }

  private held(method: RpcMethod): RpcMethod {
    if (method.kind === 'unary') {
      const { handler } = method;
      return {
        kind: 'unary',
        handler: (call) => {
          if (this.isOpen) {
            handler(call);
            return;
          }
          if ((this.service.hasLeader || requiresLeader(call)) && sendsAway(call)) return;
          let isOver = false;
          call.onCancel = () => {
            isOver = true;
          };
          this.waiting.push(() => {
            if (isOver) return;
            call.onCancel = undefined;
            handler(call);
          });
        },
      };
    }
    const { open } = method;
    return {
      kind: 'stream',
      open: (call) => {
        if (this.isOpen) return open(call);
        const stream = new WaitingStream(call);
        if (requiresLeader(call) && sendsAway(call)) return stream;
        this.waiting.push(() => stream.serve(() => open(call)));
        return stream;
      },
    };
  }
}

/** A catch-up can take minutes. After this error, a client sends even a write to its next member. */
function sendsAway(call: CallMetadata & FailingCall): boolean {
  if (call.metadata(HAS_OTHERS_HEADER) === undefined) return false;
  call.fail(ETCD_ERRORS.noLeader.grpcCode, ETCD_ERRORS.noLeader.text);
  return true;
}
