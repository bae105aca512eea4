/** The state of the file store alone, with three disks. Commands go through their bytes, and every change is audited. */
import assert from 'node:assert/strict';
import { ByteReader, ByteWriter, logIndex } from '@synod/consensus';
import { MemoryBackend, type Revision } from '@synod/coordination';
import type {
  ChangeInput,
  ChangeOutput,
  QuestionInput,
  QuestionOutput,
  StoreChanges,
  StoreQuestions,
} from '@synod/coordination/files/model/blob-upkeep.ts';
import type { PutFile } from '@synod/coordination/files/model/file-changes.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import {
  EMPTY_BODY,
  type PastMoment,
  type WrittenBody,
} from '@synod/coordination/files/model/file-values.ts';
import { REVISED_IN } from '@synod/coordination/files/model/limits.ts';
import { filesCommand, filesModule } from '@synod/coordination/files/state/files-module.ts';
import { FilesState } from '@synod/coordination/files/state/files-state.ts';
import { UNMETERED } from '@synod/coordination/state/apply-meter.ts';
import { describeEntry } from '../../src/files/reference-names.ts';
import { auditRows } from '../../src/files/row-audit.ts';

export const bucket = 'team';

export const pair = (from: string, to: string) => ({
  from: { bucket, key: from },
  to: { bucket, key: to },
  isFolder: from.endsWith('/'),
});

export function unlessRefused(act: () => void): void {
  try {
    act();
  } catch (error) {
    if (!(error instanceof FileRefusal)) throw error;
  }
}

class CountingBackend extends MemoryBackend {
  writes = 0;

  override put(table: number, key: Uint8Array, value: Uint8Array): void {
    this.writes++;
    super.put(table, key, value);
  }

  override remove(table: number, key: Uint8Array): void {
    this.writes++;
    super.remove(table, key);
  }
}

export class LoneState {
  readonly backend = new CountingBackend();
  readonly cluster: { current: number };
  readonly state: FilesState;
  revision = 0;
  nowMs = 1_800_000_000_000;
  auditInterval = 1;
  private blobs = 0;

  constructor(clusterVersion = REVISED_IN) {
    this.cluster = { current: clusterVersion };
    this.state = new FilesState(this.backend, this.cluster);
    for (const member of ['a', 'b', 'c'])
      this.change('boot', { member, token: member, lastLife: 0, run: '1', voters: 3 });
    this.change('createBucket', { bucket });
  }

  change<Kind extends keyof StoreChanges>(kind: Kind, input: ChangeInput<Kind>): ChangeOutput<Kind> {
    const writer = new ByteWriter();
    filesModule.write(writer, filesCommand(kind, input, this.nowMs));
    const reader = new ByteReader(writer.finish());
    const { writes } = this.backend;
    const entry = { index: logIndex(++this.revision), current: 0 as Revision, meter: UNMETERED };
    const result = this.state.apply(entry, filesModule.read(reader, reader.u8()));
    if (result.kind === 'filesRefused') {
      assert.equal(this.backend.writes, writes, `a refused ${kind} writes nothing`);
      throw result.refusal;
    }
    if (this.revision % this.auditInterval === 0) auditRows(this.state.store.tables);
    return result.output as ChangeOutput<Kind>;
  }

  ask<Kind extends keyof StoreQuestions>(kind: Kind, question: QuestionInput<Kind>): QuestionOutput<Kind> {
    const { writes } = this.backend;
    const answer = this.state.answer(kind, question, this.nowMs);
    assert.equal(this.backend.writes, writes, `${kind} writes nothing`);
    return answer;
  }

  body(size: number, receipts = [0, 1, 2]): WrittenBody {
    return size === 0
      ? EMPTY_BODY
      : { ...EMPTY_BODY, size, life: 1, blobs: [{ number: this.blobs++, size, receipts, expected: [] }] };
  }

  /** The file is as long as its ETag. */
  put(key: string, etag = 'x', more: Partial<PutFile> = {}) {
    return this.change('put', { bucket, key, etag, body: this.body(etag.length), attributes: {}, ...more })
      .file;
  }

  all(at?: PastMoment): string[] {
    return this.ask('listSome', { bucket, prefix: '', limit: 1000, at }).entries.map(describeEntry);
  }

  /** Lets time pass, and ends what has expired. */
  pass(milliseconds: number): void {
    this.nowMs += milliseconds;
    while (this.ask('isSweepDue', {})) this.change('sweep', {});
  }

  get blobCount(): number {
    return this.ask('layout', {}).placements.reduce((sum, { blobs }) => sum + blobs, 0);
  }
}
