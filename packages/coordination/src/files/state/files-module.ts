/** The file store as a state module. It runs in a group of its own (docs/internals/spec/files.md). */

import { ByteReader, ByteWriter } from '@synod/consensus';
import { present } from '../../state/present.ts';
import type { StateModule } from '../../state/state-module.ts';
import { versionsModule } from '../../versions/versions-module.ts';
import type { ChangeInput, StoreChanges } from '../model/blob-upkeep.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import { REVISED_IN, WEB_SINCE } from '../model/limits.ts';
import { CHANGE_CODECS } from './change-codecs.ts';
import { FILE_TABLE_NUMBERS } from './file-tables.ts';
import { type FilesCommand, type FilesResult, FilesState } from './files-state.ts';

const BY_KIND = new Map(CHANGE_CODECS.map((codec) => [codec.kind, codec]));
const BY_TAG = new Map(CHANGE_CODECS.map((codec) => [codec.tag, codec]));

/** A full store refuses these. It still takes removals and upkeep, which lead to space. */
const GROWING: ReadonlySet<keyof StoreChanges> = new Set([
  'createBucket',
  'put',
  'post',
  'patch',
  'move',
  'copy',
  'beginUpload',
  'putPart',
  'lock',
  'createSnapshot',
]);
const ROWS_OVERHEAD_BYTES = 512;

export const filesModule: StateModule<FilesCommand, FilesResult, FilesState> = {
  name: 'files',
  since: 3,
  newerCommands: { purge: 4, setEventRules: WEB_SINCE, takeEvents: WEB_SINCE, post: WEB_SINCE },
  revisedIn: REVISED_IN,
  tables: FILE_TABLE_NUMBERS.map((number) => ({ number, inNewCluster: 'kept' })),
  tags: [...BY_TAG.keys()],
  write(writer, { kind, nowMs, encoded }) {
    writer.u8(present(BY_KIND.get(kind), 'every kind of change has a tag').tag);
    writer.varint(nowMs);
    writer.bytes(encoded);
  },
  read(reader, tag) {
    const { kind, input } = present(BY_TAG.get(tag), 'the module is given only its own tags');
    const nowMs = reader.varint();
    const encoded = reader.bytes();
    return { module: 'files', kind, nowMs, encoded, input: input.read(new ByteReader(encoded)) };
  },
  spaceOf: ({ kind, encoded }) => (GROWING.has(kind) ? encoded.length + ROWS_OVERHEAD_BYTES : 0),
  changesKeys: () => false,
  open: ({ backend, state }) => new FilesState(backend, state(versionsModule)),
};

/** Encodes the input at once, so that a value that the format cannot hold is refused before it reaches the log. */
export function filesCommand<Kind extends keyof StoreChanges>(
  kind: Kind,
  input: ChangeInput<Kind>,
  nowMs: number,
): FilesCommand {
  const codec = present(BY_KIND.get(kind), 'every kind of change has a codec');
  const writer = new ByteWriter();
  try {
    codec.input.write(writer, input);
  } catch {
    throw new FileRefusal('badRequest', kind);
  }
  return { module: 'files', kind, nowMs, input, encoded: writer.finish() };
}
