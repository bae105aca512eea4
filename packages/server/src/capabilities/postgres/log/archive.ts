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
import { replaceFile } from '@synod/network/files/durable-files.ts';
import { KEPT_WAL_BYTES } from '../settings/limits.ts';
import { ArchiveFiles, placeOfWalFile } from './archive-files.ts';
import {
  type ArchiveContent,
  ArchiveImageReader,
  type ArchivePosition,
  fitsImage,
  newBaseName,
  partialImage,
  positionOf,
  resumeLsn,
  wholeImage,
} from './archive-image.ts';
import {
  type BaseCopy,
  databaseOf,
  decodeEntry,
  EMPTY_STATE,
  lastTimeline,
  neededBySlots,
  stagedBaseName,
  stateAfter,
  type WalEntry,
  type WalLogState,
} from './log-state.ts';
import { segmentStart } from './positions.ts';

export interface ArchiveEvents {
  /** The state has changed. `isOnlyWal`: only its end or the slots have moved. */
  changed(isOnlyWal: boolean): void;
  /** A file could not be used. The archive takes nothing more, and its group must close. */
  failed(error: Error): void;
  /** Asks a member for its `durablePosition`. Never rejects. */
  positionAt?(member: MemberId): Promise<ArchivePosition | undefined>;
  /** The WAL from here on is kept for a backup. Infinite: none. */
  heldFromLsn?(content: ArchiveContent): number;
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
    const { version, index, content } = JSON.parse(readFileSync(path, 'utf8'));
    if (version !== MANIFEST_VERSION)
      throw new Error(`${path} has version ${version}, which needs a newer Synod`);
    this.appliedIndex = index;
    this.durableIndex = index;
    this.content = content;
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
    else if (command.kind === 'upgrade') {
      content = { state, base: command.base, baseName: stagedBaseName(state), firstLsn: command.lsn };
      // It runs after this turn. It frees the old database's space, and a backup without a quorum needs it.
      this.save().catch((error) => this.fail(error));
    }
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
    this.content = trimmed({ ...this.content, base, baseName }, this.events, spareWalBytes);
    await this.save().catch((error) => this.fail(error));
  }

  /** What this archive has whatever happens to the machine. */
  async durablePosition(): Promise<ArchivePosition | undefined> {
    const position = positionOf(this.state);
    await this.save();
    return position;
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
    plan: async (member, done) => {
      const since = await this.events.positionAt?.(member);
      done(since && resumeLsn(this.content, since) !== undefined ? () => this.capture(since) : undefined);
    },
    fits: (firstPiece) => fitsImage(this.state, firstPiece),
  };

  beginRestore(index: LogIndex): StateRestore {
    const reader = new ArchiveImageReader(this.files, this.state);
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
        this.content = reader.isPartial ? { ...this.content, state: reader.content.state } : reader.content;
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

  private save(): Promise<void> {
    this.saving = this.saving.then(async () => {
      this.content = trimmed(this.content, this.events);
      const { appliedIndex: index, content, files } = this;
      await files.sync();
      await replaceFile(
        files.pathOf(MANIFEST),
        JSON.stringify({ version: MANIFEST_VERSION, index, content }),
      );
      this.durableIndex = index;
      if (this.pins.size === 0) await this.removeAllBut([content, this.content]);
    });
    return this.saving;
  }

  private async removeAllBut(contents: readonly ArchiveContent[]): Promise<void> {
    const { files } = this;
    const unused = readdirSync(files.directory).filter(
      (name) => name !== MANIFEST && !contents.some((content) => needs(content, name)),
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

/**
 * Drops the WAL that neither the base copy nor a slot needs. By default as much as the base copy's size is spared, so a
 * member gets the whole archive only if it has missed more than that.
 */
function trimmed(content: ArchiveContent, events: ArchiveEvents, spareWalBytes?: number): ArchiveContent {
  const { state, base, firstLsn } = content;
  if (base === undefined) return content;
  const sparedLsn = state.endLsn - (spareWalBytes ?? Math.max(KEPT_WAL_BYTES, base.bytes));
  const heldLsn = events.heldFromLsn?.(content) ?? state.endLsn;
  const neededLsn = Math.min(base.startLsn, sparedLsn, heldLsn, neededBySlots(state, 'lsn'));
  return { ...content, firstLsn: segmentStart(Math.max(firstLsn, neededLsn)) };
}

function needs({ baseName, state, firstLsn }: ArchiveContent, name: string): boolean {
  const place = placeOfWalFile(name);
  if (place === undefined)
    return name === baseName || (state.phase === 'upgrading' && name === stagedBaseName(state));
  return place.founding === state.database?.founding && place.lsn >= firstLsn;
}
