/** Takes one backup from a member into a repository. The command and the schedule both do it this way. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { awaitedLater } from '../../../base/runtime/awaited-later.ts';
import { BackupProblem } from '../backup-problem.ts';
import { type BackupActions, type BegunBackup, type FeedStep, SESSION_LEASE_MS } from './backup-feed.ts';
import { Chunker } from './chunker.ts';
import { KnownChunks } from './known-chunks.ts';
import { LOCK_POLL_MS, RECIPE_PAGE_CHUNKS } from './limits.ts';
import {
  type BackupManifest,
  type BackupSummary,
  newBackupId,
  type StoredChunk,
  type StoredPart,
  summaryOf,
} from './manifest.ts';
import { type RetentionOrder, retainPacks } from './pack-retention.ts';
import { PackWriter } from './pack-writer.ts';
import { type BackupRepository, DamagedFile, packPath } from './repository.ts';
import { RepositoryLock } from './repository-lock.ts';

export interface BackupOrder extends RetentionOrder {
  readonly member: BackupActions;
  readonly isScheduled: boolean;
  readonly allowsGaps: boolean;
  /** The paths of packs that the backup must not use. */
  readonly damaged?: readonly string[];
  readonly temporaryDirectory: string;
  readonly progress: (progress: BackupProgress) => void;
}

export interface BackupProgress {
  /** The part that is being read, or what the backup waits for. */
  readonly doing: string;
  /** From 0 to 1, by the member's estimates. */
  readonly share: number;
  readonly bytes: number;
  readonly writtenBytes: number;
}

const FORMER_KEY =
  'The backup has a key that a rotation has replaced, so whoever has an old disk can read it. Put the new cluster.key into the key file, take another backup, and remove this one with `synod backup prune --backup ID`';

/** Leaves the earlier backups as they were if it fails. */
export async function createBackup(order: BackupOrder): Promise<BackupSummary> {
  const { repository, member, allowsGaps, interrupted } = order;
  // A backup by hand with another key must not stop the schedule.
  if (!order.isScheduled) repository.requireNewestKey();
  let prepared = await member.prepare({ isAgain: false });
  for (; !prepared.isReady; prepared = await member.prepare({ isAgain: true })) {
    interrupted.throwIfAborted();
    order.progress({
      doing: 'waiting while the member renews its base copy',
      share: 0,
      bytes: 0,
      writtenBytes: 0,
    });
  }
  if (prepared.formerKeyNames?.includes(repository.seal.keyName))
    order.warn?.(FORMER_KEY, { isCertain: true });
  const lock = await RepositoryLock.take(repository.target, 'create');
  try {
    while (await lock.meets('prune')) {
      order.progress({ doing: 'waiting for a pruning', share: 0, bytes: 0, writtenBytes: 0 });
      await sleep(LOCK_POLL_MS, interrupted);
      interrupted.throwIfAborted();
    }
    const begun = await member.begin({ allowsGaps });
    const { session } = begun;
    // If the session expires, the next read of it fails, and says so.
    const renewals = setInterval(() => member.renew({ session }).catch(() => {}), SESSION_LEASE_MS / 6);
    try {
      return await write(order, begun, lock);
    } finally {
      clearInterval(renewals);
      // A session that is not ended expires.
      await member.end({ session }).catch(() => {});
    }
  } finally {
    await lock.release();
  }
}

async function write(order: BackupOrder, begun: BegunBackup, lock: RepositoryLock): Promise<BackupSummary> {
  const { repository, isScheduled } = order;
  const { session, keptFree, parts: heads, ...facts } = begun;
  repository.target.keepFree?.(keptFree);
  const { number, earlierIds } = await repository.prepareBackup();
  const sizes = await repository.packSizes();
  for (const pack of sizes.keys())
    if (order.damaged?.includes(packPath(pack)) || repository.keptPacks.has(pack)) sizes.delete(pack);
  const known = new KnownChunks(order.temporaryDirectory);
  const packs = new PackWriter(repository, known, sizes);
  const copier = new PartCopier(order, begun, { known, packs });
  const parts: StoredPart[] = [];
  let lockedUntilMs: number | undefined;
  try {
    const last = await lastBackup(repository, earlierIds, begun.clusterId);
    if (last !== undefined) await known.learn(repository, last, sizes);
    for (const head of heads) {
      // A restore can then do without a lost pack by leaving one capability out.
      // A log outlasts the other parts, and must not keep their packs.
      const before = parts.at(-1);
      if (head.capability !== before?.capability || head.span?.log !== before.span?.log) await packs.flush();
      parts.push(await copier.copy(head));
    }
    await packs.flush();
    const [broken] = repository.brokenPacks(packs, await repository.packSizes());
    if (broken !== undefined) throw new BackupProblem(`${broken.finding}. Try again`);
    lockedUntilMs = await retainPacks(order, { packs: Object.keys(packs.packs), last, freshPath: lock.path });
    lock.check();
  } catch (error) {
    // The next pruning removes what stays.
    await packs.discard().catch(() => {});
    throw error;
  } finally {
    await known.close();
  }
  const { gaps, bytes } = copier;
  const summary = { id: newBackupId(facts.takenAtMs), ...facts, isScheduled, gaps, bytes, lockedUntilMs };
  const manifest = { ...summary, writtenBytes: packs.writtenBytes, parts, packs: packs.packs };
  await repository.add(manifest, number);
  return summaryOf(manifest);
}

/** The newest one of this cluster. A restored cluster has none, and much in common with the newest of all. */
async function lastBackup(
  repository: BackupRepository,
  newestFirst: readonly string[],
  clusterId: string,
): Promise<BackupManifest | undefined> {
  let newest: BackupManifest | undefined;
  for (const id of newestFirst) {
    const manifest = await repository.tryManifest(id);
    if (manifest instanceof DamagedFile) continue;
    if (manifest.clusterId === clusterId) return manifest;
    newest ??= manifest;
  }
  return newest;
}

interface ChunkStores {
  readonly known: KnownChunks;
  readonly packs: PackWriter;
}

class PartCopier {
  bytes = 0;
  gaps: readonly string[] = [];
  private readonly order: BackupOrder;
  private readonly begun: BegunBackup;
  private readonly stores: ChunkStores;
  /** The estimates of the parts that are complete. */
  private estimatedBytes = 0;
  /** Of the part that is being copied. */
  private page: StoredChunk[] = [];
  private recipe: StoredChunk[] = [];

  constructor(order: BackupOrder, begun: BegunBackup, stores: ChunkStores) {
    this.order = order;
    this.begun = begun;
    this.stores = stores;
  }

  async copy(head: BegunBackup['parts'][number]): Promise<StoredPart> {
    const { repository, interrupted } = this.order;
    const { known, packs } = this.stores;
    const bytesBefore = this.bytes;
    const chunker = new Chunker(head.chunkBytes);
    let stamp: string | undefined;
    for (let next = this.ask(false); ; ) {
      interrupted.throwIfAborted();
      this.tell(head, this.bytes - bytesBefore);
      const step = await next;
      const nextStamp = step.kind === 'run' ? step.stamp && repository.seal.idOf(step.stamp) : undefined;
      const skips = nextStamp !== undefined && known.runOf(nextStamp).next().done !== true;
      // The member reads the next step meanwhile. The request leaves at the end of this turn.
      if (step.kind !== 'partEnd') next = this.ask(skips);
      await nextTurn();
      const bytes = bytesOf(step);
      const contents = bytes === undefined ? chunker.end() : chunker.add(bytes);
      for (const chunk of await packs.store(contents)) await this.list(stamped(chunk, stamp));
      if (step.kind === 'partEnd') {
        this.gaps = step.gaps;
        break;
      }
      if (step.kind === 'run') stamp = nextStamp;
      if (skips) for (const chunk of known.runOf(nextStamp)) await this.list(packs.use(chunk));
    }
    if (this.page.length > 0) await this.endPage();
    this.estimatedBytes += head.estimatedBytes;
    const { capability, name, facts, span } = head;
    return { capability, name, facts, span, bytes: this.bytes - bytesBefore, recipe: this.recipe.splice(0) };
  }

  private ask(skips: boolean): Promise<FeedStep> {
    return awaitedLater(this.order.member.next({ session: this.begun.session, skips, takesBinary: true }));
  }

  /** Pages end at places that depend on their content, so that unchanged ones are stored once. */
  private async list(chunk: StoredChunk): Promise<void> {
    this.bytes += chunk[4];
    this.page.push(chunk);
    const isEnd = Buffer.from(chunk[0], 'base64url').readUInt16BE() % RECIPE_PAGE_CHUNKS === 0;
    const { length } = this.page;
    if ((isEnd && length > RECIPE_PAGE_CHUNKS / 8) || length === 4 * RECIPE_PAGE_CHUNKS) await this.endPage();
  }

  private async endPage(): Promise<void> {
    this.recipe.push(...(await this.stores.packs.store([Buffer.from(JSON.stringify(this.page.splice(0)))])));
  }

  private tell({ name, estimatedBytes }: BegunBackup['parts'][number], bytesOfPart: number): void {
    const total = this.begun.parts.reduce((sum, part) => sum + part.estimatedBytes, 1);
    const share = (this.estimatedBytes + Math.min(bytesOfPart, estimatedBytes)) / total;
    this.order.progress({
      doing: name,
      share,
      bytes: this.bytes,
      writtenBytes: this.stores.packs.writtenBytes,
    });
  }
}

function bytesOf(step: FeedStep): Uint8Array | undefined {
  if (step.kind === 'bytes') return Buffer.from(step.base64, 'base64');
  return step.kind === 'binary' ? step.bytes : undefined;
}

function stamped(chunk: StoredChunk, stamp: string | undefined): StoredChunk {
  const [id, pack, offset, length, bytes] = chunk;
  return stamp === undefined ? chunk : [id, pack, offset, length, bytes, stamp];
}
