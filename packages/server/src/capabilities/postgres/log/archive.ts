/**
 * The state machine of PostgreSQL's group: a base copy and all accepted WAL since. PostgreSQL's own directory is not
 * part of the state. A member can build it from here at any time, without another member.
 */

import { existsSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import {
  AssertionFailure,
  type Entry,
  type LogIndex,
  MalformedBytes,
  type MemberId,
  NO_INDEX,
  type PartialImages,
  type StateImage,
  type StateMachine,
  type StateRestore,
} from '@synod/consensus';
import {
  type BaseCopy,
  databaseOf,
  decodeEntry,
  EMPTY_STATE,
  foundedDatabase,
  lastTimeline,
  stagedBaseName,
  stateAfter,
  type WalEntry,
  type WalLogState,
} from '@synod/coordination/postgres/log/log-state.ts';
import { present } from '@synod/coordination/state/present.ts';
import { replaceFile } from '@synod/network/files/durable-files.ts';
import { ArchiveFiles, placeOfWalFile } from './archive-files.ts';
import {
  type ArchiveContent,
  ArchiveImageReader,
  type ArchivePosition,
  archiveBytes,
  decodeRecord,
  newBaseName,
  partialImage,
  positionOf,
  wholeImage,
} from './archive-image.ts';
import {
  type ArchiveHoldings,
  continuedFiles,
  type IncomingArchive,
  isOvertaken,
  meetingPoint,
} from './archive-incoming.ts';
import { trimmed } from './archive-trimming.ts';

export interface ArchiveEvents {
  /** The state has changed. `isOnlyWal`: only its end or the slots have moved. */
  changed(isOnlyWal: boolean): void;
  /** A file could not be used. The archive takes nothing more, and its group must close. */
  failed(error: Error): void;
  readonly receivers?: SnapshotReceivers;
  /** The WAL from here on is kept for a backup. Infinite: none. */
  heldFromLsn?(content: ArchiveContent): number;
}

/** The members that need a snapshot from this one. */
export interface SnapshotReceivers {
  /** Whether they fetch what they lack first. Members of earlier releases do not. */
  areFetching(): boolean;
  /** How far a member's files are durable. Never rejects. */
  positionAt(member: MemberId, isWanted: () => boolean): Promise<ArchivePosition | undefined>;
}

/** What a member that fetches this archive still needs of it. */
interface TransferHold {
  readonly baseName: string | undefined;
  readonly lsn: number;
  readonly untilMs: number;
}

const MANIFEST = 'manifest.json';
const MANIFEST_VERSION = 1;

export class WalArchive implements StateMachine {
  readonly files: ArchiveFiles;
  private readonly events: ArchiveEvents;
  appliedIndex: LogIndex = NO_INDEX;
  durableIndex: LogIndex = NO_INDEX;
  /** Replaced as a whole, so a reference to it stays consistent. */
  content: ArchiveContent = { state: EMPTY_STATE, baseName: '', firstLsn: 0 };
  /** `ArchiveFetcher` replaces it after each piece that it has written. Durable with the manifest. */
  incoming: IncomingArchive | undefined;
  /** By the member that fetches. Not durable. */
  readonly holds = new Map<MemberId, TransferHold>();
  /** As in the manifest. */
  private durable: ArchiveHoldings = { content: this.content, incoming: undefined };
  /** A pin or a hold has kept files that may be of no more use. */
  private isUntidy = false;
  /** The base copy before the last `adoptBase`. */
  private formerBaseName: string | undefined;
  /** While there are any, no file is removed. */
  private readonly pins = new Set<object>();
  /** The last write of the manifest. They run in turn, and none runs after one has failed. */
  private saving: Promise<void> = Promise.resolve();
  private failure: Error | undefined;

  /** @throws Error if the directory cannot be used */
  constructor(directory: string, events: ArchiveEvents) {
    this.files = new ArchiveFiles(directory, (error) => this.fail(error));
    this.events = events;
    const path = this.files.pathOf(MANIFEST);
    if (!existsSync(path)) return;
    const { version, index, content, incoming } = JSON.parse(readFileSync(path, 'utf8'));
    if (version !== MANIFEST_VERSION)
      throw new Error(`${path} has version ${version}, which needs a newer Synod`);
    this.appliedIndex = index;
    this.durableIndex = index;
    this.content = content;
    this.incoming = incoming;
    this.durable = { content, incoming };
  }

  /** The base copies that other members can fetch. */
  get baseNames(): string[] {
    return [this.content.baseName, ...[...this.holds.values()].flatMap(({ baseName }) => baseName ?? [])];
  }

  /** A reader still keeps the base copy before this one. A new copy would be the third. */
  get hasTwoBaseCopies(): boolean {
    return this.formerBaseName !== undefined && existsSync(this.files.pathOf(this.formerBaseName));
  }

  /** About the largest size of a snapshot. */
  get snapshotBytes(): number {
    const { state } = this;
    const seedBytes = state.phase === 'upgrading' || !foundedDatabase(state) ? state.seedBytes : 0;
    return seedBytes + (this.events.receivers?.areFetching() ? 0 : archiveBytes(this.content));
  }

  get state(): WalLogState {
    return this.content.state;
  }

  apply(entries: readonly Entry[]): void {
    if (this.failure !== undefined) return;
    let isOnlyWal = true;
    try {
      for (const { kind, payload, index } of entries) {
        if (kind === 'command') {
          const entry = decodeEntry(payload);
          isOnlyWal &&= entry.command.kind === 'wal' || entry.command.kind === 'slots';
          this.accept(entry);
        }
        this.appliedIndex = index;
      }
    } catch (error) {
      if (error instanceof AssertionFailure) throw error;
      this.fail(error as Error);
    }
    this.events.changed(isOnlyWal);
  }

  private accept(entry: WalEntry): void {
    const state = stateAfter(this.state, entry);
    if (state === undefined) return;
    const { command, bytes } = entry;
    let content = { ...this.content, state };
    if (command.kind === 'takeover' && state.database === undefined)
      content = { state, baseName: newBaseName(), firstLsn: 0 };
    else if (command.kind === 'seed') {
      const name = state.phase === 'upgrading' ? stagedBaseName(state) : content.baseName;
      this.files.write(name, command.offset, bytes);
    } else if (command.kind === 'found') content = { ...content, base: command.base, firstLsn: command.lsn };
    else if (command.kind === 'upgrade')
      content = { state, base: command.base, baseName: stagedBaseName(state), firstLsn: command.lsn };
    // It runs after this turn. It frees the space of the database that has lost, and a backup without a quorum needs it.
    if (this.state.phase === 'upgrading' && state.phase !== 'upgrading')
      this.save().catch((error) => this.fail(error));
    if (command.kind === 'wal' || command.kind === 'timeline' || command.kind === 'upgrade') {
      const { founding, timelines } = databaseOf(state);
      this.files.writeWal({ founding, timeline: lastTimeline({ timelines }).id, lsn: command.lsn }, bytes);
    }
    this.content = content;
  }

  persist(done: (error: Error | undefined) => void): void {
    this.save().then(() => done(undefined), done);
  }

  /** Replaces the base copy by a durable file, whose WAL the log has accepted. */
  async adoptBase(baseName: string, base: BaseCopy, spareWalBytes?: number): Promise<void> {
    // A snapshot has arrived since the copy began.
    if (base.startLsn < this.content.firstLsn) return;
    this.formerBaseName = this.content.baseName;
    this.content = { ...this.content, base, baseName };
    this.trim(spareWalBytes);
    await this.save().catch((error) => this.fail(error));
  }

  /** What this archive has whatever happens to the machine. */
  async durablePosition(): Promise<ArchivePosition | undefined> {
    const position = positionOf(this.state);
    await this.save();
    return position;
  }

  /** Makes `incoming` durable. */
  async saveIncoming(): Promise<void> {
    await this.save().catch((error) => {
      this.fail(error);
      throw error;
    });
  }

  /** Call it regularly. Removes what ended pins and holds have kept. A transfer must not take the last free space. */
  tidy(nowMs: number, isShortOfSpace: boolean): void {
    for (const [member, { untilMs }] of this.holds) {
      if (nowMs < untilMs && !isShortOfSpace) continue;
      this.holds.delete(member);
      this.isUntidy = true;
    }
    if (!this.isUntidy || this.pins.size > 0) return;
    this.isUntidy = false;
    this.save().catch((error) => this.fail(error));
  }

  /** Keeps all files until the returned function is called. */
  pin(): () => void {
    const pin = {};
    this.pins.add(pin);
    return () => this.pins.delete(pin);
  }

  capture(since?: ArchivePosition): StateImage {
    const { files, content } = this;
    const records = (since && partialImage(files, content, since)) ?? wholeImage(files, content);
    return { index: this.appliedIndex, next: () => records.next().value, close: this.pin() };
  }

  readonly partialImages: PartialImages = {
    plan: async (member, done, isWanted) => {
      const { receivers } = this.events;
      if (receivers === undefined || !foundedDatabase(this.state)) return done(undefined);
      const position = await receivers.positionAt(member, isWanted);
      const since = () => position && meetingPoint(this.content, position);
      if (since() === undefined && !receivers.areFetching()) return done(undefined);
      // A member that is not ready refuses an image without WAL, and the replica plans again.
      done(() => this.capture(since() ?? positionOf(this.state)));
    },
    fits: (firstPiece) => {
      const [record] = decodeRecord(Buffer.from(firstPiece));
      return record.kind !== 'since' || [this, this.durable].every((one) => continuedFiles(one, record));
    },
  };

  beginRestore(index: LogIndex): StateRestore {
    const reader = new ArchiveImageReader(this.files, (since) => continuedFiles(this, since) !== undefined);
    const unpin = this.pin();
    return {
      write: (piece) => {
        try {
          if (this.failure === undefined) reader.write(piece);
        } catch (error) {
          if (error instanceof MalformedBytes) throw error;
          this.fail(error as Error);
        }
      },
      finish: (done) => {
        unpin();
        if (!reader.isComplete || reader.content === undefined)
          return done(this.failure ?? new Error('the snapshot is incomplete'));
        const files = reader.since === undefined ? reader.content : continuedFiles(this, reader.since);
        this.content = {
          ...present(files, 'PG12: what a snapshot continues stays'),
          state: reader.content.state,
        };
        if (this.incoming?.copy?.baseName === this.content.baseName)
          this.incoming = { ...this.incoming, copy: undefined };
        this.appliedIndex = index;
        this.events.changed(false);
        this.persist(done);
      },
      abort: unpin,
    };
  }

  /** Call it after the group is closed. Saving only shortens the next start, so it may fail. */
  async close(): Promise<void> {
    await this.save().catch(() => {});
  }

  /** For a fault: resolves when nothing more is written. The next archive begins at the last manifest. */
  async abandon(): Promise<void> {
    await Promise.allSettled([this.saving, this.files.written()]);
  }

  private trim(spareBytes?: number): void {
    const heldLsn = Math.min(
      this.events.heldFromLsn?.(this.content) ?? Number.POSITIVE_INFINITY,
      ...[...this.holds.values()].map(({ lsn }) => lsn),
    );
    this.content = trimmed(this.content, { heldLsn, spareBytes });
    if (this.incoming !== undefined && isOvertaken(this.incoming, this.state)) this.incoming = undefined;
  }

  private save(): Promise<void> {
    this.saving = this.saving.then(async () => {
      this.trim();
      const { appliedIndex: index, content, incoming, files } = this;
      await files.sync();
      await replaceFile(
        files.pathOf(MANIFEST),
        JSON.stringify({ version: MANIFEST_VERSION, index, content, incoming }),
      );
      this.durableIndex = index;
      this.durable = { content, incoming };
      if (this.pins.size === 0) await this.removeUnused();
      else this.isUntidy = true;
    });
    return this.saving;
  }

  private async removeUnused(): Promise<void> {
    const { files } = this;
    const kept = [MANIFEST, ...this.baseNames];
    const unused = readdirSync(files.directory).filter(
      (name) => !kept.includes(name) && !needs(this.durable, name) && !needs(this, name),
    );
    // Removing takes time, in which a snapshot may bring a file of the same name.
    for (const name of unused) {
      files.forget(name);
      renameSync(files.pathOf(name), files.pathOf(`${name}.old`));
    }
    for (const name of unused) await rm(files.pathOf(`${name}.old`), { force: true });
  }

  private fail(error: Error): void {
    this.failure = error;
    this.events.failed(error);
  }
}

function needs({ content: { baseName, state, firstLsn }, incoming }: ArchiveHoldings, name: string): boolean {
  const place = placeOfWalFile(name);
  if (name === incoming?.copy?.baseName) return true;
  if (incoming?.copy && place?.founding === incoming.founding && place.lsn >= incoming.copy.firstLsn)
    return true;
  if (place === undefined)
    return name === baseName || (state.phase === 'upgrading' && name === stagedBaseName(state));
  return place.founding === state.database?.founding && place.lsn >= firstLsn;
}
