/**
 * An application's own state, as the replica sees it. Commands, results and the saved state are JSON, and the state is kept in one
 * file that is written anew from time to time; the journal has what came since.
 */

import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import {
  ByteReader,
  ByteWriter,
  crc32c,
  decodeEnvelope,
  type Entry,
  type LogIndex,
  logIndex,
  MalformedBytes,
  NO_INDEX,
  type StateImage,
  type StateMachine,
  type StateRestore,
} from '@synod/consensus';
import { TABLE, type Table } from '@synod/coordination/backend/backend.ts';
import { MemoryBackend } from '@synod/coordination/backend/memory-backend.ts';
import { Origins } from '@synod/coordination/machine/origins.ts';
import type { MemberCommand, MemberFailure } from '@synod/coordination/members/member-commands.ts';
import { MemberDirectory } from '@synod/coordination/members/member-directory.ts';
import { membersModule } from '@synod/coordination/members/members-module.ts';
import type { MemberFacts } from '@synod/coordination/state/values.ts';
import { syncNames } from '@synod/network/files/durable-files.ts';
import { toJson } from '@synod/sdk/argument-checks.ts';
import { InvalidError } from '@synod/sdk/errors.ts';

/** What an application gives. All four run at every member, so they may use nothing but their arguments and the state. */
export interface MachineFunctions<Command, Result, Query, Answer, Saved> {
  /** Changes the state. The same commands in the same order must lead to the same state: no clock, no randomness. */
  apply(command: Command): Result;
  /** Answers a question without changing the state. */
  read(query: Query): Answer;
  /** The whole state, as JSON can hold it: no Map, no Set, no NaN. */
  save(): Saved;
  /** Replaces the state by a saved one. */
  load(saved: Saved): void;
}

/**
 * `repeated`: the command had taken effect before, and its result is gone. It was in a state that this member got from another one.
 */
export type Applied<Result> =
  | { readonly kind: 'done'; readonly result: Result }
  | { readonly kind: 'members'; readonly failure: MemberFailure | undefined }
  | { readonly kind: 'thrown'; readonly error: unknown }
  | { readonly kind: 'repeated' };

type Origin = Pick<ReturnType<typeof decodeEnvelope>, 'member' | 'incarnation' | 'sequence'>;

/** Rows of a table, in base64. */
type SavedRows = readonly (readonly [key: string, value: string])[];

interface SavedFile<Saved> {
  readonly version: 1 | 2;
  readonly index: number;
  /** Recognize repeated proposals. */
  readonly origins: SavedRows;
  /** The members, as far as they differ from the founders. Not in version 1. */
  readonly members?: SavedRows;
  readonly state: Saved;
}

const VERSION = 2;
const PIECE_BYTES = 64 * 1024;
/** The first byte of a command that changes the members. No JSON text begins with it. */
const CHANGES_MEMBERS = 1;

/** A change of the members as the body of a proposal. */
export function memberCommandBody(command: MemberCommand): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(CHANGES_MEMBERS);
  membersModule.write(writer, command);
  return writer.finish();
}

export interface UserMachineParts<Command, Result, Query, Answer, Saved> {
  readonly functions: MachineFunctions<Command, Result, Query, Answer, Saved>;
  /** The path of the file with the state. */
  readonly file: string;
  /** The founding members. The same list on every member, even on one that joined later. */
  readonly founders: readonly MemberFacts[];
  readonly applied: (origin: Origin, outcome: Applied<Result>) => void;
  readonly membersChanged: () => void;
}

export class UserMachine<Command, Result, Query, Answer, Saved> implements StateMachine {
  appliedIndex: LogIndex = NO_INDEX;
  durableIndex: LogIndex = NO_INDEX;
  /** The file with the state was damaged. The state has to come from another member. */
  readonly isDamaged: boolean;
  readonly directory: MemberDirectory;
  private readonly parts: UserMachineParts<Command, Result, Query, Answer, Saved>;
  private readonly rows = new MemoryBackend();
  private readonly origins = new Origins(this.rows);
  /** The latest write of the file. A state from another member may arrive while an older one is written. */
  private writing: Promise<void> = Promise.resolve();

  /** Loads the state from its file, if there is one. */
  constructor(parts: UserMachineParts<Command, Result, Query, Answer, Saved>) {
    this.parts = parts;
    this.directory = new MemberDirectory({
      backend: this.rows,
      founders: parts.founders,
      changed: () => undefined,
      // Only members propose changes here, and there are no alarms.
      rights: { refusalOfRoot: () => undefined },
      alarms: { forget: () => undefined },
    });
    this.directory.load();
    mkdirSync(dirname(parts.file), { recursive: true, mode: 0o700 });
    this.isDamaged = !this.loadFile();
    this.durableIndex = this.appliedIndex;
  }

  /**
   * Saves the state before the first command, so that every later start calls `load`. Otherwise a member that is opened again in the
   * same process would replay its journal on a state that has these commands already.
   * @throws InvalidError (as a rejection) if the state is not JSON
   */
  async saveFirstState(): Promise<void> {
    if (!existsSync(this.parts.file)) await this.save();
  }

  /** Resolves when the file is no longer being written. */
  async idle(): Promise<void> {
    await this.writing.catch(() => undefined);
  }

  /** @returns false if the file is damaged */
  private loadFile(): boolean {
    const bytes = readIfThere(this.parts.file);
    if (bytes === undefined) return true;
    try {
      this.replace(savedIn<Saved>(bytes));
      return true;
    } catch (error) {
      if (error instanceof MalformedBytes) return false;
      throw error;
    }
  }

  /** The start of a peer that its last applied command came from. */
  latestIncarnation(peer: string): number | undefined {
    return this.origins.latestIncarnation(peer);
  }

  read(query: Query): Answer {
    return this.parts.functions.read(query);
  }

  apply(entries: readonly Entry[]): void {
    for (const { index, kind, payload } of entries) {
      this.appliedIndex = index;
      if (kind !== 'command') continue;
      const envelope = decodeEnvelope(payload);
      const isNew = this.origins.admit(envelope);
      // Logs of the first builds have commands without content, by which a member announced its start.
      if (envelope.body.length > 0)
        this.parts.applied(envelope, isNew ? this.outcome(envelope.body) : { kind: 'repeated' });
    }
  }

  private outcome(body: Uint8Array): Applied<Result> {
    if (body[0] === CHANGES_MEMBERS) return this.changeMembers(new ByteReader(body.subarray(1)));
    const command = JSON.parse(Buffer.from(body).toString()) as Command;
    try {
      return { kind: 'done', result: this.parts.functions.apply(command) };
    } catch (error) {
      return { kind: 'thrown', error };
    }
  }

  private changeMembers(reader: ByteReader): Applied<Result> {
    const failure = this.directory.change(membersModule.read(reader, reader.u8()));
    this.parts.membersChanged();
    return { kind: 'members', failure };
  }

  persist(done: (error: Error | undefined) => void): void {
    this.save().then(() => done(undefined), done);
  }

  private async save(): Promise<void> {
    await this.writeInTurn(this.bytes(), this.appliedIndex);
  }

  capture(): StateImage {
    const bytes = this.bytes();
    let at = 0;
    return {
      index: this.appliedIndex,
      next: () => {
        if (at >= bytes.length) return undefined;
        const piece = bytes.subarray(at, at + PIECE_BYTES);
        at += piece.length;
        return piece;
      },
      close: () => undefined,
    };
  }

  beginRestore(index: LogIndex): StateRestore {
    const pieces: Uint8Array[] = [];
    return {
      write: (piece) => void pieces.push(Uint8Array.from(piece)),
      finish: (done) => {
        const bytes = Buffer.concat(pieces);
        const saved = savedIn<Saved>(bytes);
        if (saved.index !== index) throw new MalformedBytes(`a state of entry ${saved.index}, not ${index}`);
        this.replace(saved);
        this.writeInTurn(bytes, index).then(() => done(undefined), done);
      },
      abort: () => undefined,
    };
  }

  private bytes(): Buffer {
    this.origins.store();
    // Otherwise the backend would remember every write since the start.
    this.rows.commit(() => undefined);
    const saved: SavedFile<Saved> = {
      version: VERSION,
      index: this.appliedIndex,
      origins: this.savedRows(TABLE.origins),
      members: this.savedRows(TABLE.members),
      state: this.parts.functions.save(),
    };
    if (saved.state === undefined)
      throw new InvalidError('`save` returned nothing', 'Return the whole state.');
    const text = Buffer.from(toJson('The result of `save`', saved));
    return Buffer.concat([Buffer.from(checksumOf(text)), text]);
  }

  private savedRows(table: Table): SavedRows {
    return [...this.rows.scan(table, {})].map(({ key, value }) => [base64(key), base64(value)]);
  }

  private replace({ index, origins, members = [], state }: SavedFile<Saved>): void {
    const replacement = this.rows.beginReplace();
    const put = (table: Table, rows: SavedRows): void => {
      for (const [key, value] of rows)
        replacement.put(table, Buffer.from(key, 'base64'), Buffer.from(value, 'base64'));
    };
    put(TABLE.origins, origins);
    put(TABLE.members, members);
    replacement.finish(() => undefined);
    this.origins.load();
    this.directory.load();
    this.parts.functions.load(state);
    this.appliedIndex = logIndex(index);
    this.parts.membersChanged();
  }

  private writeInTurn(bytes: Uint8Array, index: LogIndex): Promise<void> {
    this.writing = this.writing.then(async () => {
      await this.write(bytes);
      this.durableIndex = index;
    });
    return this.writing;
  }

  /** The old file stays until the new one is durable. */
  private async write(bytes: Uint8Array): Promise<void> {
    const part = `${this.parts.file}.part`;
    const handle = await open(part, 'w', 0o600);
    try {
      await handle.writeFile(bytes);
      await handle.sync();
    } finally {
      await handle.close();
    }
    await rename(part, this.parts.file);
    syncNames(dirname(this.parts.file));
  }
}

const CHECKSUM_BYTES = 9;

/** Stands before the JSON, as eight hexadecimal digits and a space. */
function checksumOf(text: Uint8Array): string {
  return `${crc32c(text).toString(16).padStart(8, '0')} `;
}

/** @throws MalformedBytes */
function savedIn<Saved>(bytes: Buffer): SavedFile<Saved> {
  const text = bytes.subarray(CHECKSUM_BYTES);
  if (bytes.toString('latin1', 0, CHECKSUM_BYTES) !== checksumOf(text))
    throw new MalformedBytes('a saved state with a wrong checksum');
  const saved = JSON.parse(text.toString()) as SavedFile<Saved>;
  if (saved.version > VERSION)
    throw new Error(`the saved state has version ${saved.version}, from a newer release`);
  return saved;
}

function readIfThere(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}
