/**
 * etcdserverpb.Maintenance/Snapshot: this member's whole state, as of one log entry, as a backup file. It is sent in pieces with
 * pauses in between, no faster than the client reads them, which spares memory and other clients.
 */
import { RPC } from '@synod/client/rpc.ts';
import type { ServiceFailure, StateBackup } from '@synod/coordination/service/service-api.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import type { BackupWriter } from '../../../services/backup/backup-format.ts';
import { restAfterPieceMs } from '../../../services/backup/taking/limits.ts';
import { type EtcdContext, skipMessage } from '../calls/etcd-context.ts';
import type { StreamCall, StreamListener } from '../calls/rpc.ts';

export function openSnapshot(context: EtcdContext, call: StreamCall): StreamListener {
  return new Snapshot(context, call);
}

class Snapshot implements StreamListener {
  private readonly context: EtcdContext;
  private readonly call: StreamCall;
  /** Its code loads at the first request. */
  private writer!: BackupWriter;
  private isRequested = false;
  /** undefined until the service gave it. */
  private backup: StateBackup | undefined;
  private bytesSent = 0;
  /** The next piece is read when the client has read what was sent. */
  private waitsForRoom = false;
  private timer: NodeJS.Timeout | undefined = undefined;
  /** Nothing may be sent any more. Monotonic. */
  private isOver = false;

  constructor(context: EtcdContext, call: StreamCall) {
    this.context = context;
    this.call = call;
  }

  onMessage(bytes: Uint8Array): void {
    if (this.isOver || this.isRequested) return;
    if (
      this.context.decodeStreamed(this, bytes, skipMessage) === undefined ||
      this.context.refuses(this, false)
    )
      return;
    this.isRequested = true;
    const { service, options } = this.context;
    import('../../../services/backup/backup-format.ts').then(
      ({ BackupWriter }) => {
        this.writer = new BackupWriter();
        service.backup({ complete: (backup) => this.begin(backup) }, options.namespace !== undefined);
      },
      ({ message }: Error) => this.fail(STATUS.internal, message),
    );
  }

  private begin(backup: StateBackup | ServiceFailure): void {
    if (this.isOver) {
      if (backup.kind === 'stateBackup') backup.close();
      return;
    }
    if (backup.kind === 'serviceFailure') {
      this.context.failWith(this, backup);
      return;
    }
    this.backup = backup;
    const { index, revision } = backup;
    const { clusterId, memberId } = this.context.service;
    this.sendPiece(this.writer.begin({ index, revision, clusterId, memberId }), false);
    setImmediate(() => this.sendNext());
  }

  private sendNext(): void {
    if (this.isOver) return;
    const begunMs = performance.now();
    const piece = this.backup!.next();
    if (piece === undefined) {
      this.sendPiece(this.writer.end(), true);
      this.end();
      this.call.finish();
      return;
    }
    const hasRoom = this.sendPiece(this.writer.add(piece), false);
    const restMs = restAfterPieceMs(performance.now() - begunMs);
    if (hasRoom) this.timer = setTimeout(() => this.sendNext(), restMs);
    else this.waitsForRoom = true;
  }

  /** @returns as `StreamCall.send` */
  private sendPiece(blob: Uint8Array, isLast: boolean): boolean {
    this.bytesSent += blob.length;
    const { context } = this;
    const { version, storedBytes, revision } = { ...this.backup!, version: context.storageVersion };
    // The size of the backup is known only at its end. Until then, the store's size is the estimate.
    const remaining_bytes = isLast ? 0 : Math.max(1, storedBytes - this.bytesSent);
    context.writeHeader(revision);
    RPC.snapshot.response.encode(context.writer, { remaining_bytes, blob, version });
    return this.call.send(context.writer.finish());
  }

  private end(): void {
    this.isOver = true;
    clearTimeout(this.timer);
    this.backup?.close();
  }

  metadata(name: string): string | undefined {
    return this.call.metadata(name);
  }

  fail(code: StatusCode, text: string): void {
    this.end();
    this.call.fail(code, text);
  }

  onHalfClose(): void {}

  onDrain(): void {
    if (!this.waitsForRoom) return;
    this.waitsForRoom = false;
    this.sendNext();
  }

  onCancel(): void {
    this.end();
  }
}
