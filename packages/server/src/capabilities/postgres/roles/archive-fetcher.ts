/**
 * Fetches another member's archive in rounds, until only a small snapshot is missing (PG12). Each round ends durably, so
 * the next may go to another member, or follow a restart.
 */
import { MalformedBytes, type MemberId } from '@synod/consensus';
import {
  ARCHIVE_SYNC_BYTES,
  QUESTION_MS,
  REBASE_RETRY_MS,
  SLOW_DISK_MS,
  STALL_MS,
  TRANSFER,
  WATCH_MS,
} from '@synod/coordination/postgres/limits.ts';
import { sleep, withTimeout } from '@synod/runtime/time/waiting.ts';
import { decodeRecord, positionOf } from '../log/archive-image.ts';
import { type IncomingArchive, unfinishedCopy } from '../log/archive-incoming.ts';
import { verifyBaseCopy } from '../server/base-copy.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import type { MessageStream } from '../wire/message-stream.ts';
import { COPY } from '../wire/messages.ts';
import type { ArchiveRound, PositionAnswer } from './archive-source.ts';
import type { RoleParts } from './role-parts.ts';

export type FetcherParts = Pick<
  RoleParts,
  'self' | 'replica' | 'archive' | 'peers' | 'disk' | 'log' | 'stopped'
>;

export class ArchiveFetcher {
  private readonly parts: FetcherParts;
  /** One runs at a time. It never rejects. */
  private attempt: { readonly sender: MemberId; readonly answer: Promise<PositionAnswer> } | undefined;
  /** The check of the base copy, which runs while the WAL arrives. */
  private verifying: Promise<void> | undefined;
  /** The last member that has sent a damaged base copy. */
  private damaged: { readonly source: MemberId; readonly atMs: number; readonly error: Error } | undefined;
  /** When a round last began or a piece arrived, and what was left then. */
  private seen = { atMs: performance.now(), leftBytes: 0 };
  /** The applied index at the last attempt. The transfer is over when the archive has passed it. */
  private stuckIndex: number | undefined;
  /** Why the last attempt failed, until the next piece arrives. */
  private failure: string | undefined;

  constructor(parts: FetcherParts) {
    this.parts = parts;
  }

  /** For `synod postgres status`. Undefined: no transfer is under way. */
  get progress(): string | undefined {
    if (this.attempt === undefined || this.stuckIndex !== this.parts.archive.appliedIndex) return undefined;
    if (this.failure !== undefined) return `it cannot fetch the database: ${this.failure}`;
    return `it fetches the database, ${Math.ceil(Math.max(0, this.seen.leftBytes) / 2 ** 20)} MiB are left`;
  }

  /** Answers the request `position`. @param sender undefined: it expects no fetching */
  async position(sender: MemberId | undefined): Promise<PositionAnswer> {
    if (sender === undefined) return (await this.parts.archive.durablePosition()) ?? null;
    this.parts.stopped.throwIfAborted();
    this.attempt ??= { sender, answer: this.run(sender) };
    const { attempt } = this;
    const answer = await withTimeout(attempt.answer, QUESTION_MS, 'fetching').catch(
      () => 'fetching' as const,
    );
    return attempt.sender === sender ? answer : 'fetching';
  }

  /** After `parts.stopped`: resolves when nothing more is written. */
  async ended(): Promise<void> {
    await this.attempt?.answer;
    await this.verifying;
  }

  private async run(sender: MemberId): Promise<PositionAnswer> {
    const { archive, log, stopped } = this.parts;
    this.stuckIndex = archive.appliedIndex;
    try {
      await this.catchUpWith(sender);
      return archive.incoming?.position ?? 'fetching';
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.failure && !stopped.aborted)
        log.warn(`could not fetch PostgreSQL's archive, and tries again: ${message}`);
      this.failure = message;
      await sleep(WATCH_MS);
      return 'fetching';
    } finally {
      this.attempt = undefined;
    }
  }

  private async catchUpWith(sender: MemberId): Promise<void> {
    const { incoming } = this.parts.archive;
    if (await this.fetchFrom(sender, incoming)) return;
    // Each member has a base copy of its own. The last source is awaited for about as long as beginning anew would take.
    if (incoming !== undefined && incoming.source !== sender) {
      const lostMs = (incoming.copy?.arrivedBytes ?? 0) / TRANSFER.usualBytesPerMs;
      const hasFetched = await this.fetchFrom(incoming.source, this.parts.archive.incoming).catch((error) => {
        if (performance.now() - this.seen.atMs < Math.min(SLOW_DISK_MS + lostMs, TRANSFER.holdMs))
          throw error;
      });
      if (hasFetched && (await this.fetchFrom(sender, this.parts.archive.incoming))) return;
    }
    if (!(await this.fetchFrom(sender, undefined)))
      throw new Error(
        `member ${sender} has dropped the files that were being fetched. Give it more free space`,
      );
  }

  /** Resolves to false if the source cannot continue what this member has. @param from undefined: begins anew */
  private async fetchFrom(source: MemberId, from: IncomingArchive | undefined): Promise<boolean> {
    const { archive } = this.parts;
    for (let incoming = from, before = Number.POSITIVE_INFINITY; ; incoming = archive.incoming) {
      const { damaged } = this;
      if (damaged?.source === source && performance.now() - damaged.atMs < REBASE_RETRY_MS)
        throw damaged.error;
      const leftBytes = await this.fetchRound(source, incoming);
      if (leftBytes === undefined) return false;
      // Under writes the rounds shrink only to what is written during one of them.
      const isClose =
        leftBytes < ARCHIVE_SYNC_BYTES || (leftBytes >= before && leftBytes <= TRANSFER.roundBytes);
      before = leftBytes;
      // This round has saved the mark of an earlier check.
      if (isClose && (incoming ?? archive.incoming)?.copy?.isVerified !== false) return true;
      this.verifyIfComplete();
      // Only a pause: the next round sees how the check has ended.
      if (isClose && this.verifying) await withTimeout(this.verifying, WATCH_MS, 'the check').catch(() => {});
    }
  }

  /** Resolves to the bytes that were left before the round. Undefined: the source cannot continue. */
  private async fetchRound(
    source: MemberId,
    incoming: IncomingArchive | undefined,
  ): Promise<number | undefined> {
    const { archive, peers, self, stopped } = this.parts;
    stopped.throwIfAborted();
    const request = { kind: 'archive', member: self, position: positionOf(archive.state), incoming } as const;
    const [round, peer] = await peers.open(source, request, 2 * QUESTION_MS);
    const hangUp = (): unknown => peer.stream.destroy();
    stopped.addEventListener('abort', hangUp);
    try {
      stopped.throwIfAborted();
      if (round === null) return undefined;
      if (incoming === undefined) this.begin(round);
      else if (archive.incoming !== undefined) archive.incoming = { ...archive.incoming, source };
      this.seen = { atMs: performance.now(), leftBytes: round.leftBytes };
      await this.receive(peer).finally(() => archive.saveIncoming());
      return round.leftBytes;
    } finally {
      stopped.removeEventListener('abort', hangUp);
      hangUp();
    }
  }

  private begin({ incoming, leftBytes }: ArchiveRound): void {
    const { archive, replica, disk, log } = this.parts;
    const { copy, founding, source } = incoming;
    if (!Number.isSafeInteger(founding) || (copy !== undefined && !/^[\w-]+\.base$/.test(copy.baseName)))
      throw new MalformedBytes('a file has an invalid name');
    // PG12: the log may already begin after a snapshot that continues what would be dropped here.
    if (archive.incoming !== undefined && replica.status().trimmedIndex > archive.appliedIndex)
      throw new Error('a snapshot is being installed');
    const droppedBytes = archive.incoming?.copy?.arrivedBytes ?? 0;
    if (leftBytes > disk.figures(GROUP_NAME).freeBytes + droppedBytes)
      throw new Error('its disk has no room for the archive. Free space, or enlarge the disk');
    archive.incoming = incoming;
    log.info(`fetches PostgreSQL's ${copy === undefined ? 'WAL' : 'base copy and WAL'}`, {
      from: source,
      bytes: leftBytes,
    });
  }

  private async receive(peer: MessageStream): Promise<void> {
    const { archive } = this.parts;
    for (let pieces = 1; ; pieces++) {
      const { type, body } = await withTimeout(peer.next(), STALL_MS, 'a piece of the archive');
      const { incoming, files } = archive;
      if (type === COPY.done || incoming === undefined) return;
      const [record, bytes] = decodeRecord(body);
      const { copy, position, founding } = incoming;
      if (record.kind === 'base' && record.offset === copy?.arrivedBytes) {
        files.write(copy.baseName, record.offset, bytes);
        archive.incoming = { ...incoming, copy: { ...copy, arrivedBytes: record.offset + bytes.length } };
      } else if (
        record.kind === 'wal' &&
        record.lsn <= position.lsn &&
        Number.isSafeInteger(record.timeline)
      ) {
        const { timeline, lsn } = record;
        files.writeWal({ founding, timeline, lsn }, bytes);
        archive.incoming = { ...incoming, position: { ...position, timeline, lsn: lsn + bytes.length } };
      } else throw new MalformedBytes('a piece does not continue the one before it');
      this.seen = { atMs: performance.now(), leftBytes: this.seen.leftBytes - bytes.length };
      this.failure = undefined;
      if (pieces % (ARCHIVE_SYNC_BYTES / TRANSFER.pieceBytes) === 0) await files.written();
    }
  }

  private verifyIfComplete(): void {
    const { archive, stopped } = this.parts;
    if (archive.incoming?.copy?.isVerified !== false || unfinishedCopy(archive.incoming)) return;
    const { source, copy } = archive.incoming;
    const finish = (error?: Error): void => {
      this.verifying = undefined;
      if (stopped.aborted || archive.incoming?.copy !== copy) return;
      archive.incoming = error ? undefined : { ...archive.incoming, copy: { ...copy, isVerified: true } };
      if (error === undefined) return;
      const text = `the base copy of member ${source} is damaged (${error.message}). Hand over, and replace that member`;
      this.damaged = { source, atMs: performance.now(), error: new Error(text) };
    };
    this.verifying ??= verifyBaseCopy(archive.files.pathOf(copy.baseName), stopped).then(
      () => finish(),
      finish,
    );
  }
}
