/** Whether a member is behind until a snapshot has arrived, which calls need it to be current, and how their clients are sent on. */
import { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { CATCHING_UP_TEXT, HAS_OTHERS_HEADER, RPC } from '@synod/client/rpc.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { ETCD_ERRORS } from './calls/error-table.ts';
import { tryDecodeWith } from './calls/etcd-context.ts';
import type { CallMetadata, FailingCall } from './calls/rpc.ts';
import { decodeTransactionRequest } from './messages/transaction.ts';

export interface CatchingUpParts {
  readonly service: Pick<CoordinationService, 'isTakingSnapshot' | 'catchUp' | 'distanceFactor'>;
  readonly clock: TimerClock;
  readonly electionTimeoutMs: number;
  /** The member no longer counts as behind. */
  readonly ended: () => void;
}

/**
 * A snapshot only raises the suspicion: its sender may have died, and the member may have caught up from the log since. So a
 * linearizable read decides, as it does for `/readyz`. That read also covers the entries that follow the snapshot.
 */
export class CatchingUp {
  private readonly parts: CatchingUpParts;
  /** When the first read began that has not succeeded. Undefined: no read is under way. */
  private sinceMs: number | undefined;
  /** A read has succeeded, so a snapshot raises no suspicion before this time. Only rises. */
  private trustedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(parts: CatchingUpParts) {
    this.parts = parts;
  }

  /** Begins the read if it is due. */
  isBehind(): boolean {
    const { service, clock } = this.parts;
    if (
      this.sinceMs === undefined &&
      service.isTakingSnapshot === true &&
      clock.nowMs() >= this.trustedUntilMs
    ) {
      this.sinceMs = clock.nowMs();
      this.read();
    }
    return this.sinceMs !== undefined;
  }

  /** A short catch-up costs clients only a wait. Some of them have no other member, and repeat nothing. */
  isLong(): boolean {
    return this.isBehind() && this.parts.clock.nowMs() - this.sinceMs! >= this.patienceMs;
  }

  private get patienceMs(): number {
    return this.parts.electionTimeoutMs * this.parts.service.distanceFactor;
  }

  private read(): void {
    const { service, clock, ended } = this.parts;
    service.catchUp((failure) => {
      const isLate = failure?.code === 'timeout' || failure?.code === 'noLeader';
      if (isLate && service.isTakingSnapshot === true) return this.read();
      if (failure === undefined) this.trustedUntilMs = clock.nowMs() + this.patienceMs;
      this.sinceMs = undefined;
      ended();
    });
  }
}

const USE_THE_LOG =
  /^\/(etcdserverpb\.(KV\/|Lease\/|Auth\/|Cluster\/|Maintenance\/Alarm$)|v3(lock|election)pb\.)/;
const reader = new ProtobufReader();

/** Whether a unary call needs the log or a linearizable read. */
export function needsCurrentState(path: string, message: Uint8Array): boolean {
  if (path === RPC.range.path)
    return tryDecodeWith(reader, message, RPC.range.request.decode)?.serializable === false;
  if (path === RPC.memberList.path)
    return tryDecodeWith(reader, message, RPC.memberList.request.decode)?.linearizable === true;
  if (path !== RPC.transaction.path) return USE_THE_LOG.test(path) && path !== RPC.leaseTimeToLive.path;
  const request = tryDecodeWith(reader, message, decodeTransactionRequest);
  if (request === undefined) return false;
  const operations = [...request.success, ...request.failure];
  return (
    operations.length === 0 || operations.some((one) => one.kind !== 'range' || !one.request.serializable)
  );
}

/** etcd's Go client sends this header with every call. */
const GO_CLIENT_HEADER = 'client-api-version';
/** That client repeats a write only after this very text (`isSafeRetryMutableRPC`), and a read after any UNAVAILABLE. */
const GO_CLIENT_REPEATS = 'there is no connection available';

/** Fails a call that has had no effect, with the text after which its client tries the next member. */
export function sendOn(path: string, call: CallMetadata & FailingCall): void {
  let text = CATCHING_UP_TEXT;
  // Earlier releases of Synod's client know only this text.
  if (call.metadata(HAS_OTHERS_HEADER) !== undefined) text = ETCD_ERRORS.noLeader.text;
  else if (call.metadata(GO_CLIENT_HEADER) !== undefined && path !== RPC.range.path) text = GO_CLIENT_REPEATS;
  call.fail(STATUS.unavailable, text);
}
