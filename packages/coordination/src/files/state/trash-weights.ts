/** Estimates how much room the past of a bucket takes, in the order in which `emptyTrash` gives it up. */
import type { FileSpace, QuestionInput, QuestionOutput } from '../model/blob-upkeep.ts';
import { BATCH_MAX, BLOB_TUNING } from '../model/limits.ts';
import { attributesLength } from './file-attributes.ts';
import type { FileTables, TrashRow } from './file-tables.ts';
import { NUMBER_BYTES, numberIn, numberKey } from './row-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

/** About what the rows of one name take in the store. */
const NAME_BYTES = 256;
/** A cursor begins with the table that it is in. */
const [UNNAMED, TRASH] = ['0', '1'];

type Weight = Readonly<Record<FileSpace, number>>;

export function weighTrash(
  { tables, buckets }: FileStoreParts,
  { bucket, space, from, bytesMax }: QuestionInput<'trashWeight'>,
): QuestionOutput<'trashWeight'> {
  let [bytes, untilMs, rows] = [0, 0, 0];
  for (const [next, removedMs, weight] of weights(tables, numberKey(buckets.named(bucket).id), from)) {
    if (bytes >= bytesMax || rows++ === BATCH_MAX) return { bytes, untilMs, next };
    bytes += weight[space];
    untilMs = removedMs;
  }
  return { bytes, untilMs, next: undefined };
}

function* weights(
  tables: FileTables,
  id: string,
  from: string,
): Generator<readonly [cursor: string, removedMs: number, weight: Weight]> {
  const isInTrash = from.startsWith(TRASH);
  for (const [key] of isInTrash ? [] : tables.unnamedParts.scan(id, from.slice(1)))
    yield [UNNAMED + key, 0, weightOfPart(tables, key.slice(NUMBER_BYTES))];
  for (const [key, row] of tables.trash.scan(id, isInTrash ? from.slice(1) : ''))
    yield [TRASH + key, row.removedMs, weightOfName(tables, row)];
}

function weightOfPart({ extents, inlineParts }: FileTables, part: string): Weight {
  const [last] = extents.some(part, { reverse: true, limit: 1 });
  return { store: NAME_BYTES + (inlineParts.get(part)?.length ?? 0), blobs: last ? numberIn(last[0], 0) : 0 };
}

function weightOfName({ history, folders, sharedParts }: FileTables, row: TrashRow): Weight {
  const file = history.get(row.historyKey)?.file;
  const { files = 1, bytes = file?.size ?? 0 } = folders.get(numberKey(row.ownedFolder)) ?? {};
  const isInline = bytes <= files * BLOB_TUNING.inlineBytesMax;
  // Shared data counts in equal shares.
  const share = bytes / (1 + (sharedParts.get(numberKey(file?.parts[0]?.id ?? 0)) ?? 0));
  const names = files * NAME_BYTES + row.historyKey.length + attributesLength(file?.attributes ?? {});
  return { store: names + (isInline ? share : 0), blobs: isInline ? 0 : share };
}
