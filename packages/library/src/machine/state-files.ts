/** The files of a replicated machine, beside the replica's journal and snapshots. Errors of the disk are rejections with DiskFailure. */
import { type Clock, type Disk, type DiskCallback, DiskFailure, MalformedBytes } from '@synod/consensus';
import { SNAPSHOT_BYTES_PER_SYNC } from '@synod/consensus/replica/limits.ts';
import { decodeValue, encodeValue } from '../values/encoding.ts';
import { ImageFrameReader, ImageFrameWriter, JSON_SIGNPOST, type Pieces } from './images.ts';
import { PIECE_BYTES } from './limits.ts';
import type { PackedOutcome } from './remembered-ids.ts';

const STATE = 'state.bin';
/** The state as long as a member knows only JSON. Afterwards the signpost. */
const JSON_STATE = 'state.json';
/** The outcomes of the commands that a `DiskMachine` has committed since the state file was written. */
const OUTCOMES = 'outcomes.bin';
/** While this file exists, the state must be replaced by another member's. It says why. */
export const UNUSABLE_MARK = 'state.unusable';

export type NotedOutcome = readonly [index: number, fingerprint: number, packed: PackedOutcome];

export class StateFiles {
  private readonly disk: Disk;
  private outcomeFrames = new ImageFrameWriter();

  constructor(disk: Disk) {
    this.disk = disk;
  }

  /** The file that has the state, or undefined. */
  get statePath(): string | undefined {
    const jsonBytes = this.disk.size(JSON_STATE);
    if (jsonBytes !== undefined && jsonBytes !== JSON_SIGNPOST.length) return JSON_STATE;
    return this.disk.size(STATE) === undefined ? undefined : STATE;
  }

  get isJson(): boolean {
    return this.statePath === JSON_STATE;
  }

  *read(path: string): Generator<Uint8Array> {
    const size = this.disk.size(path) ?? 0;
    for (let at = 0; at < size; at += PIECE_BYTES)
      yield this.disk.read(path, at, Math.min(PIECE_BYTES, size - at));
  }

  async writeState({ pieces, isJson }: { readonly pieces: Pieces; readonly isJson: boolean }): Promise<void> {
    await this.replace(isJson ? JSON_STATE : STATE, pieces);
    if (!isJson && this.disk.size(JSON_STATE) !== JSON_SIGNPOST.length)
      await this.replace(JSON_STATE, [JSON_SIGNPOST]);
    await this.remove(OUTCOMES);
    this.outcomeFrames = new ImageFrameWriter();
  }

  /** By index. Cuts off an append that a crash has interrupted. */
  async readOutcomes(clock: Clock): Promise<{ outcomes: Map<number, NotedOutcome>; committedIndex: number }> {
    let committedIndex = 0;
    const outcomes = new Map<number, NotedOutcome>();
    try {
      for await (const content of new ImageFrameReader(this.read(OUTCOMES), clock)) {
        const note = decodeValue(content) as NotedOutcome[] | number;
        if (typeof note === 'number') committedIndex = note;
        else for (const outcome of note) outcomes.set(outcome[0], outcome);
        this.outcomeFrames.frame(content);
      }
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
    }
    const { offset } = this.outcomeFrames;
    if ((this.disk.size(OUTCOMES) ?? 0) > offset)
      await finished((done) => this.disk.truncate(OUTCOMES, offset, done));
    return { outcomes, committedIndex };
  }

  async appendOutcomes(outcomes: readonly NotedOutcome[]): Promise<void> {
    const { disk, outcomeFrames } = this;
    if (disk.size(OUTCOMES) === undefined) await finished((done) => disk.create(OUTCOMES, 0, done));
    const { offset } = outcomeFrames;
    await finished((done) =>
      disk.writeDurably(OUTCOMES, offset, [outcomeFrames.frame(encodeValue(outcomes))], done),
    );
  }

  /** Shows a machine that forgets its index, and would apply commands twice. The note may be lost, so it needs no sync. */
  noteCommit(index: number): Promise<void> {
    const { offset } = this.outcomeFrames;
    return finished((done) =>
      this.disk.write(OUTCOMES, offset, [this.outcomeFrames.frame(encodeValue(index))], done),
    );
  }

  get whyUnusable(): string | undefined {
    if (this.disk.size(UNUSABLE_MARK) === undefined) return undefined;
    return Buffer.concat([...this.read(UNUSABLE_MARK)]).toString();
  }

  markUnusable(why: string): Promise<void> {
    return this.replace(UNUSABLE_MARK, [Buffer.from(why)]);
  }

  markUsable(): Promise<void> {
    return this.remove(UNUSABLE_MARK);
  }

  /** The old file stays until the new file is durable. */
  private async replace(path: string, pieces: Pieces): Promise<void> {
    const { disk } = this;
    const part = `${path}.part`;
    await this.remove(part);
    await finished((done) => disk.create(part, 0, done));
    let offset = 0;
    let synced = 0;
    for await (const piece of pieces) {
      await finished((done) => disk.write(part, offset, [piece], done));
      offset += piece.length;
      if (offset - synced < SNAPSHOT_BYTES_PER_SYNC) continue;
      await finished((done) => disk.sync(part, done));
      synced = offset;
    }
    await finished((done) => disk.sync(part, done));
    await finished((done) => disk.rename(part, path, done));
  }

  private async remove(path: string): Promise<void> {
    if (this.disk.size(path) !== undefined) await finished((done) => this.disk.remove(path, done));
  }
}

function finished(start: (done: DiskCallback) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    start((error) => (error === undefined ? resolve() : reject(new DiskFailure(error)))),
  );
}
