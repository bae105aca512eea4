/** The side of a transfer that has the archive. It tells a member to fetch, and answers its requests (PG12). */
import { createReadStream } from 'node:fs';
import { type MemberId, memberId } from '@synod/consensus';
import { RETRY_FIRST_MS, SLOW_DISK_MS, STALL_MS, TRANSFER } from '@synod/coordination/postgres/limits.ts';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { sleep, withTimeout } from '@synod/runtime/time/waiting.ts';
import type { BasicHost } from '../../../host/host.ts';
import type { SnapshotReceivers, WalArchive } from '../log/archive.ts';
import { timelineAt } from '../log/archive-files.ts';
import {
  type ArchivePosition,
  encodeRecord,
  hasReached,
  positionOf,
  resumeLsn,
} from '../log/archive-image.ts';
import {
  beginning,
  canContinue,
  type IncomingArchive,
  type IncomingCopy,
  unfinishedCopy,
} from '../log/archive-incoming.ts';
import type { MessageStream } from '../wire/message-stream.ts';
import { COPY, message, SqlFailure } from '../wire/messages.ts';
import type { PostgresPeers } from './peers.ts';
import type { RoleParts } from './role-parts.ts';

/** The cluster version from which all members fetch. */
const FETCHING_VERSION = 10;

/** Asks for one round of a transfer. The answer is an ArchiveRound, or null if the member would have to begin anew. */
export interface ArchiveRequest {
  readonly kind: 'archive';
  readonly member: MemberId;
  readonly position: ArchivePosition | undefined;
  /** Undefined: the member begins anew. */
  readonly incoming: IncomingArchive | undefined;
}

/** Records of the base copy or of WAL follow it. */
export interface ArchiveRound {
  /** What they continue. */
  readonly incoming: IncomingArchive;
  /** What the member lacks before this round. */
  readonly leftBytes: number;
}

export type PositionAnswer = ArchivePosition | null | 'fetching';

export function snapshotReceivers(
  host: Pick<BasicHost, 'service' | 'clusterVersion'>,
  peers: PostgresPeers,
): SnapshotReceivers {
  const areFetching = (): boolean => host.clusterVersion() >= FETCHING_VERSION;
  return {
    areFetching,
    async positionAt(member, isWanted) {
      const source = areFetching() ? memberId(host.service.memberId) : undefined;
      // A member that has just started needs some time before it answers.
      for (let heardMs = performance.now(); isWanted() && performance.now() - heardMs < SLOW_DISK_MS; )
        try {
          const answer = await peers.ask(member, { kind: 'position', source }, SLOW_DISK_MS);
          if (answer !== 'fetching') return answer ?? undefined;
          heardMs = performance.now();
        } catch (error) {
          if (error instanceof SqlFailure) break;
          await sleep(RETRY_FIRST_MS);
        }
      return undefined;
    },
  };
}

/** Answers the request `archive`. */
export async function sendRound(
  { archive, self }: Pick<RoleParts, 'archive' | 'self'>,
  request: ArchiveRequest,
  peer: MessageStream,
): Promise<void> {
  const { content } = archive;
  const incoming = request.incoming ?? beginning(self, content, request.position);
  if (incoming === undefined) throw new Error('it has no database yet');
  if (!canContinue(content, archive.baseNames, incoming)) return peer.sendJson(null);
  const { endLsn } = content.state;
  const isAhead = !hasReached(positionOf(content.state), incoming.position);
  const lsn = isAhead ? endLsn : (resumeLsn(content, incoming.position) ?? endLsn);
  const copy = unfinishedCopy(incoming);
  const leftBytes = endLsn - lsn + (copy === undefined ? 0 : copy.base.bytes - copy.arrivedBytes);
  // No message says that a transfer is over, so its last rounds hold only briefly.
  const holdMs = copy === undefined && leftBytes <= TRANSFER.roundBytes ? STALL_MS : TRANSFER.holdMs;
  const hold = (): unknown =>
    archive.holds.set(request.member, { baseName: copy?.baseName, lsn, untilMs: performance.now() + holdMs });
  hold();

  peer.sendJson({ incoming: { ...incoming, source: self }, leftBytes } satisfies ArchiveRound);
  for await (const record of copy === undefined ? walRound(archive, lsn) : baseRound(archive, copy)) {
    await withTimeout(peer.send(message(COPY.data, record)), STALL_MS, 'sending a piece of the archive');
    if (archive.holds.has(request.member)) hold();
  }
  await withTimeout(peer.send(message(COPY.done)), STALL_MS, 'sending the end of a round');
}

async function* baseRound(
  { files }: WalArchive,
  { baseName, base, arrivedBytes }: IncomingCopy,
): AsyncGenerator<Buffer> {
  await files.written();
  const end = Math.min(base.bytes, arrivedBytes + TRANSFER.roundBytes);
  let offset = arrivedBytes;
  const range = { start: offset, end: end - 1, highWaterMark: TRANSFER.pieceBytes };
  for await (const piece of createReadStream(files.pathOf(baseName), range)) {
    yield encodeRecord({ kind: 'base', offset }, piece);
    offset += piece.length;
  }
  if (offset < end) throw new Error('its base copy is cut short. Hand over, and replace that member');
}

async function* walRound({ files, state }: WalArchive, fromLsn: number): AsyncGenerator<Buffer> {
  const database = databaseOf(state);
  for (let lsn = fromLsn; lsn < Math.min(state.endLsn, fromLsn + TRANSFER.roundBytes); ) {
    const bytes = await files.fetchWal(database, lsn, Math.min(state.endLsn, lsn + TRANSFER.pieceBytes));
    yield encodeRecord(
      { kind: 'wal', founding: database.founding, timeline: timelineAt(database, lsn), lsn },
      bytes,
    );
    lsn += bytes.length;
  }
}
