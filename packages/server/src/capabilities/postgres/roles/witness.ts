/**
 * A witness in PostgreSQL's group. It keeps the archive, so that it can bring a member up to date that lacks acknowledged WAL.
 * It proposes nothing, and passes leadership on (W6).
 */
import { createReadStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import type { MemberId } from '@synod/consensus';
import {
  PIECE_BYTES,
  QUESTION_MS,
  REBASE_RETRY_MS,
  RECLAIM_CHECK_MS,
  RETRY_FIRST_MS,
  STALL_MS,
  WATCH_MS,
} from '@synod/coordination/postgres/limits.ts';
import { catchUp } from '@synod/coordination/postgres/reign/reign.ts';
import { otherVoters } from '@synod/coordination/postgres/roles/role-ports.ts';
import { steerAsWitness } from '@synod/coordination/postgres/roles/steering.ts';
import { syncPath } from '@synod/network/files/durable-files.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { NEAR_FACTOR } from '../../../base/disk/limits.ts';
import { newBaseName } from '../log/archive-image.ts';
import { isRebaseDue } from '../log/archive-trimming.ts';
import { verifyBaseCopy, writeBaseCopy } from '../server/base-copy.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import type { MessageStream } from '../wire/message-stream.ts';
import { ArchiveFetcher } from './archive-fetcher.ts';
import { tidyArchive } from './disk-keeper.ts';
import type { PostgresPeerRequest, PostgresReport } from './peers.ts';
import type { RoleParts } from './role-parts.ts';

export type WitnessParts = Pick<
  RoleParts,
  'self' | 'replica' | 'archive' | 'peers' | 'reaches' | 'disk' | 'changes' | 'log' | 'stopped'
>;

export class Witness {
  /** Resolves after `parts.stopped`, when nothing more is written. */
  readonly ended: Promise<unknown>;
  readonly parts: WitnessParts;
  private readonly fetcher: ArchiveFetcher;

  constructor(parts: WitnessParts) {
    this.parts = parts;
    this.fetcher = new ArchiveFetcher(parts);
    this.ended = Promise.all([this.keepSteering(), this.keepBaseCopyNew()]).then(() => this.fetcher.ended());
  }

  async answer(request: PostgresPeerRequest): Promise<unknown> {
    const { archive, disk } = this.parts;
    if (request.kind === 'position') return this.fetcher.position(request.source);
    if (request.kind !== 'report') throw new Error('this member is a witness, and runs no PostgreSQL');
    return {
      role: 'witness',
      version: '',
      isFit: false,
      isStopping: false,
      hasRestored: false,
      lsn: archive.state.endLsn,
      freeBytes: disk.figures(GROUP_NAME).freeBytes,
      problem: this.fetcher.progress,
    } satisfies PostgresReport;
  }

  private async keepSteering(): Promise<void> {
    const { stopped, changes, replica } = this.parts;
    while (!stopped.aborted) {
      await steerAsWitness(this.parts);
      await changes.next(replica.status().role === 'leader' ? RETRY_FIRST_MS : WATCH_MS);
    }
  }

  /** The archive drops only WAL that is older than its base copy. A witness cannot take a copy, so it fetches one. */
  private async keepBaseCopyNew(): Promise<void> {
    const { stopped, changes, log } = this.parts;
    for (let dueMs = 0; !stopped.aborted; await changes.next(RECLAIM_CHECK_MS)) {
      tidyArchive(this.parts);
      if (performance.now() < dueMs) continue;
      dueMs = performance.now() + RECLAIM_CHECK_MS;
      await this.renewBaseCopy().catch(({ message }: Error) => {
        dueMs = performance.now() + REBASE_RETRY_MS;
        if (!stopped.aborted)
          log.warn(`could not fetch a base copy of PostgreSQL, and tries again later: ${message}`);
      });
    }
  }

  private async renewBaseCopy(): Promise<void> {
    const { archive, peers, disk } = this.parts;
    const { state, base: own } = archive.content;
    const { freeBytes, floorBytes } = disk.figures(GROUP_NAME);
    const isNearFloor = freeBytes < NEAR_FACTOR * floorBytes;
    if (
      own === undefined ||
      archive.hasTwoBaseCopies ||
      this.fetcher.progress !== undefined ||
      !(isNearFloor || isRebaseDue('archive', state, own, { lsn: own.endLsn, timeline: own.timeline }))
    )
      return;
    const offers = await Promise.all(
      otherVoters(this.parts).map(async (member) => {
        const base = (await peers.report(member, QUESTION_MS))?.base;
        return base !== undefined && base.startLsn > own.startLsn && base.bytes < freeBytes
          ? [{ member, base }]
          : [];
      }),
    );
    const [newest] = offers.flat().sort((a, b) => b.base.startLsn - a.base.startLsn);
    if (newest !== undefined) await this.fetchBaseCopy(newest.member, isNearFloor ? 0 : undefined);
  }

  private async fetchBaseCopy(member: MemberId, spareWalBytes: number | undefined): Promise<void> {
    const { archive, peers, replica, log, stopped } = this.parts;
    const [base, peer] = await peers.open(member, { kind: 'base' }, QUESTION_MS);
    const name = newBaseName();
    const path = archive.files.pathOf(name);
    const unpin = archive.pin();
    try {
      await writeBaseCopy(path, piecesFrom(peer, base.bytes, stopped));
      await syncPath(archive.files.directory);
      await verifyBaseCopy(path, stopped);
      // The other member had applied the copy's WAL. So this member has it too, once it has caught up.
      if (!(await catchUp(replica))) throw new Error('there is no quorum');
    } catch (error) {
      await rm(path, { force: true });
      throw error;
    } finally {
      peer.stream.destroy();
      unpin();
    }
    await archive.adoptBase(name, base, spareWalBytes);
    log.info('fetched a new base copy of PostgreSQL', { bytes: base.bytes });
  }
}

/** Answers the request `base`. */
export async function sendBaseCopy(
  { archive }: Pick<RoleParts, 'archive'>,
  peer: MessageStream,
): Promise<void> {
  const { files, content } = archive;
  const { base, baseName } = content;
  if (base === undefined) throw new Error('this member has no base copy yet');
  const unpin = archive.pin();
  try {
    await files.written();
    peer.sendJson(base);
    for await (const piece of createReadStream(files.pathOf(baseName), { highWaterMark: PIECE_BYTES }))
      await withTimeout(peer.send(piece), STALL_MS, 'sending a piece of the base copy');
  } finally {
    unpin();
  }
}

async function* piecesFrom(peer: MessageStream, bytes: number, stopped: AbortSignal): AsyncGenerator<Buffer> {
  for (let left = bytes; left > 0; left -= PIECE_BYTES) {
    stopped.throwIfAborted();
    yield await withTimeout(peer.take(Math.min(PIECE_BYTES, left)), STALL_MS, 'a piece of the copy');
  }
}
