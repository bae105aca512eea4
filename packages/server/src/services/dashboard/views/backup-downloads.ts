/** Backups that a browser downloads: the same file as `synod snapshot save` writes, for root only. */
import type { ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { StateBackup } from '@synod/coordination/service/service-api.ts';
import type { ShownBackup } from '@synod/dashboard/api/calls.ts';
import { SPARE_TIME } from '@synod/runtime/time/spare-time.ts';
import type { Host } from '../../../host/host.ts';
import { ROWS_MAX } from '../../../host/page-calls/limits.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';
import { refusalFor, resultOf } from '../../../host/page-calls/page-refusal.ts';
import type { Visitor } from '../../../host/page-calls/visitor.ts';
import { BackupWriter } from '../../backup/backup-format.ts';

export class BackupDownloads {
  private readonly host: Host;
  /** Newest first. */
  private recent: ShownBackup[] = [];

  constructor(host: Host) {
    this.host = host;
  }

  list(visitor: Visitor): readonly ShownBackup[] {
    return visitor.isRoot ? this.recent : [];
  }

  issueTicket({ visitor, tickets }: PageCall): { ticket: string } {
    if (!visitor.isRoot) throw refusalFor('permissionDenied');
    return tickets.issue((response) => this.send(visitor, response));
  }

  private async send(visitor: Visitor, response: ServerResponse): Promise<void> {
    if (!visitor.isRoot) throw refusalFor('permissionDenied');
    const user = visitor.caller?.name;
    const backup = await resultOf<StateBackup>((completion) => this.host.service.backup(completion));
    const { revision } = backup;
    const shown: ShownBackup = { unixMs: Date.now(), user, revision, bytes: 0, state: 'running' };
    this.recent = [shown, ...this.recent].slice(0, ROWS_MAX);
    this.host.log.info('the dashboard sends a backup', { user: user ?? '', revision });
    try {
      response.writeHead(200, {
        'content-type': 'application/octet-stream',
        'content-disposition': `attachment; filename="synod-${revision}.db"`,
      });
      await pipeline(paced(this.piecesOf(backup), shown), response);
      shown.state = 'complete';
    } finally {
      if (shown.state === 'running') shown.state = 'aborted';
      backup.close();
    }
  }

  private *piecesOf(backup: StateBackup): Generator<Uint8Array> {
    const { clusterId, memberId } = this.host.service;
    const writer = new BackupWriter();
    yield writer.begin({ index: backup.index, revision: backup.revision, clusterId, memberId });
    for (let piece = backup.next(); piece !== undefined; piece = backup.next()) yield writer.add(piece);
    if (backup.isClosed()) throw new Error('the member is stopping');
    yield writer.end();
  }
}

async function* paced(pieces: Iterable<Uint8Array>, shown: ShownBackup): AsyncGenerator<Uint8Array> {
  for (const piece of pieces) {
    shown.bytes += piece.length;
    yield piece;
    await SPARE_TIME.turn();
  }
}
