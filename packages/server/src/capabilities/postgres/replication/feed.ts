/** Serves the archive's WAL to this member's standby, as a primary would. So the standby sees only what the log has accepted. */
import { createServer, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { FEED_INTERVAL_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf, lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import { historyFile, lsnText, parseLsn, timelineAfter } from '@synod/coordination/postgres/log/positions.ts';
import type { Changes } from '@synod/coordination/postgres/reign/changes.ts';
import type { WalArchive } from '../log/archive.ts';
import type { ServerDirectory } from '../server/server-directory.ts';
import { MessageStream } from '../wire/message-stream.ts';
import {
  ANSWER,
  AUTHENTICATION,
  COPY,
  int16,
  int32,
  int64,
  message,
  READY,
  REQUEST,
  singleRow,
} from '../wire/messages.ts';
import { FEEDBACK } from './vacuum-holds.ts';

/** PostgreSQL counts microseconds from here. */
const EPOCH_MS = Date.UTC(2000, 0, 1);

export class StandbyFeed {
  private readonly archive: WalArchive;
  private readonly changes: Changes;
  /** Gets what the standby sends with `hot_standby_feedback`. */
  private readonly feedback: (body: Buffer) => void;
  private readonly listener = createServer();
  private readonly sockets = new Set<Socket>();
  /** The timeline that the standby reads, and how far it has synced it. */
  private flushed = { timeline: 0, lsn: 0 };
  /** As the standby last said. */
  replayedLsn = 0;
  /** Why the archive cannot serve this standby. Its files must be rebuilt. */
  failure: Error | undefined;

  constructor(archive: WalArchive, changes: Changes, feedback: (body: Buffer) => void) {
    this.feedback = feedback;
    this.archive = archive;
    this.changes = changes;
  }

  async listen(directory: ServerDirectory): Promise<void> {
    this.listener.on('connection', (socket) => {
      this.sockets.add(socket);
      socket.once('close', () => this.sockets.delete(socket));
      // The standby connects again.
      this.converse(new MessageStream(socket), directory.programs.version).catch(() => socket.destroy());
    });
    await directory.listen(this.listener);
  }

  /** Whether the standby is on the last timeline, and has synced it up to `lsn` or to its end. */
  hasDelivered(lsn: number): boolean {
    const { state } = this.archive;
    return (
      this.flushed.timeline === lastTimeline(databaseOf(state)).id &&
      this.flushed.lsn >= Math.min(lsn, state.endLsn)
    );
  }

  close(): void {
    this.listener.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private async converse(standby: MessageStream, version: string): Promise<void> {
    await standby.opening();
    await standby.send(message(ANSWER.authentication, int32(AUTHENTICATION.ok)));
    await standby.send(message(ANSWER.parameter, 'server_version', version));
    for (;;) {
      await standby.send(READY);
      const { type, body } = await standby.next();
      if (type !== REQUEST.query) throw new Error('the standby has left');
      await standby.send(await this.answer(standby, body.toString('latin1', 0, body.length - 1).split(' ')));
    }
  }

  private async answer(standby: MessageStream, [command, ...words]: readonly string[]): Promise<Buffer> {
    const { endLsn } = this.archive.state;
    const { systemId, timelines } = databaseOf(this.archive.state);
    if (command === 'IDENTIFY_SYSTEM')
      return singleRow({
        systemid: systemId,
        timeline: lastTimeline({ timelines }).id,
        xlogpos: lsnText(endLsn),
        dbname: '',
      });
    const timeline = Number(words.at(-1));
    if (timeline > lastTimeline({ timelines }).id) throw new Error(`the log has no timeline ${timeline}`);
    if (command === 'TIMELINE_HISTORY') return singleRow(historyFile(timelines, timeline));
    if (command !== 'START_REPLICATION') throw new Error(`the standby has sent ${command}`);
    const lsn = parseLsn(words[0] ?? '');
    this.flushed = { timeline, lsn };
    await standby.send(message(ANSWER.copyBoth, Buffer.of(0), int16(0)));
    await Promise.all([this.sendTimeline(standby, timeline, lsn), this.readProgress(standby, this.flushed)]);
    const next = timelineAfter(databaseOf(this.archive.state).timelines, timeline);
    if (next === undefined) throw new Error('the standby has left');
    return Buffer.concat([
      singleRow({ next_tli: next.id, next_tli_startpos: lsnText(next.startLsn) }),
      message(ANSWER.complete, command),
    ]);
  }

  private async sendTimeline(standby: MessageStream, timeline: number, fromLsn: number): Promise<void> {
    for (let lsn = fromLsn; !standby.stream.destroyed; ) {
      const { state } = this.archive;
      const next = timelineAfter(databaseOf(state).timelines, timeline);
      const endLsn = next?.startLsn ?? state.endLsn;
      if (lsn >= endLsn && next !== undefined) return standby.send(message(COPY.done));
      if (lsn < endLsn) {
        const bytes = await this.read(lsn, endLsn);
        await standby.send(
          message(
            COPY.data,
            Buffer.from('w'),
            int64(lsn),
            int64(endLsn),
            int64(Math.max(0, Date.now() - EPOCH_MS) * 1000),
            bytes,
          ),
        );
        lsn += bytes.length;
      }
      // A takeover during the read must not wait for the interval.
      const isDue = lsn < endLsn || next !== undefined || this.archive.state.phase !== state.phase;
      await (isDue ? nextTurn() : this.changes.next(FEED_INTERVAL_MS));
    }
  }

  private async read(lsn: number, endLsn: number): Promise<Uint8Array> {
    const { files, content } = this.archive;
    try {
      if (lsn < content.firstLsn) throw new Error('the standby is further behind than the archive reaches');
      return await files.fetchWal(databaseOf(content.state), lsn, endLsn);
    } catch (error) {
      this.failure = error as Error;
      throw error;
    }
  }

  private async readProgress(standby: MessageStream, flushed: { lsn: number }): Promise<void> {
    for (;;) {
      const { type, body } = await standby.next();
      if (type === COPY.done) return;
      const kind = body.toString('latin1', 0, 1);
      if (kind === FEEDBACK) this.feedback(body);
      if (kind !== 'r') continue;
      flushed.lsn = Number(body.readBigUInt64BE(9));
      this.replayedLsn = Number(body.readBigUInt64BE(17));
    }
  }
}
