/**
 * etcdserverpb.Maintenance/Snapshot: this member's whole state, as of one log entry, as a backup file. It is sent in spare time,
 * and no faster than the client reads.
 */
import { RPC } from '@synod/client/rpc.ts';
import type { ServiceFailure, StateBackup } from '@synod/coordination/service/service-api.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { SPARE_TIME } from '@synod/runtime/time/spare-time.ts';
import type { BackupWriter } from '../../../services/backup/backup-format.ts';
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
    this.sendLater();
  }

  private sendLater(): void {
    SPARE_TIME.later(() => this.sendNext());
  }

  private sendNext(): void {
    if (this.isOver) return;
    const piece = this.backup!.next();
    if (this.backup!.isClosed()) {
      this.context.failWith(this, { kind: 'serviceFailure', code: 'stopped' });
      return;
    }
    if (piece === undefined) {
      this.sendPiece(this.writer.end(), true);
      this.end();
      this.call.finish();
      return;
    }
    if (this.sendPiece(this.writer.add(piece), false)) this.sendLater();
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
    this.sendLater();
  }

  onCancel(): void {
    this.end();
  }
}
