/** The changes of the file store as bytes in the log. Tags and the order of fields are part of the format. */
import {
  COUNT,
  type FieldCodec,
  FLAG,
  fieldsOf,
  listOf,
  oneOf,
  optional,
} from '@synod/consensus/bytes/fields.ts';
import { TEXT } from '../../state/field-codec.ts';
import type { ChangeInput, StoreChanges } from '../model/blob-upkeep.ts';
import type { FileRemoval, FileTarget } from '../model/file-changes.ts';
import type { PastMoment, WrittenBlob, WrittenBody } from '../model/file-values.ts';
import { ATTRIBUTES, namedValues } from './file-attributes.ts';
import { BLOB_ID, EVENT_RULES, OWN_BYTES } from './file-tables.ts';

const MOMENT_KIND = oneOf('revision', 'timeMs', 'snapshot');
const MOMENT: FieldCodec<PastMoment> = {
  write(writer, moment) {
    if ('snapshot' in moment) {
      MOMENT_KIND.write(writer, 'snapshot');
      TEXT.write(writer, moment.snapshot);
    } else {
      MOMENT_KIND.write(writer, 'revision' in moment ? 'revision' : 'timeMs');
      COUNT.write(writer, 'revision' in moment ? moment.revision : moment.timeMs);
    }
  },
  read(reader) {
    const kind = MOMENT_KIND.read(reader);
    if (kind === 'snapshot') return { snapshot: TEXT.read(reader) };
    return kind === 'revision' ? { revision: COUNT.read(reader) } : { timeMs: COUNT.read(reader) };
  },
};

const ANY_TEXT = optional(TEXT);
const ANY_TEXTS = optional(listOf(TEXT));
const PATCH = namedValues(ANY_TEXT);
const BODY = fieldsOf<WrittenBody>({
  size: COUNT,
  inline: OWN_BYTES,
  life: COUNT,
  blobs: listOf(
    fieldsOf<WrittenBlob>({ number: COUNT, size: COUNT, receipts: listOf(COUNT), expected: listOf(COUNT) }),
  ),
});
const PLACE = { bucket: TEXT, key: TEXT };
const CONDITION = { ifMatch: ANY_TEXTS, ifNoneMatch: ANY_TEXTS, ifRevision: optional(COUNT) };
const MANNER = { asMount: optional(FLAG), lockTokens: ANY_TEXTS, user: ANY_TEXT };
const EDIT = { ...PLACE, ...CONDITION, ...MANNER };
const PUT = { ...EDIT, body: BODY, etag: TEXT, attributes: ATTRIBUTES, keepsAttributes: ANY_TEXT };
const TARGET = fieldsOf<FileTarget>({ ...PLACE, ...CONDITION });
const MOVE = { ...MANNER, from: TARGET, to: TARGET, isFolder: optional(FLAG) };
const REMOVAL = fieldsOf<FileRemoval>({ key: TEXT, versionId: ANY_TEXT, ...CONDITION });
const SETTINGS = {
  bucket: TEXT,
  versioning: optional(oneOf('enabled', 'suspended')),
  quotaBytes: optional(COUNT),
  trashMs: optional(COUNT),
  patch: optional(PATCH),
};
const CHOSEN_PART = fieldsOf<{ number: number; etag: string }>({ number: COUNT, etag: TEXT });
const LOCK = { ...PLACE, token: TEXT, user: TEXT };
const COPIES = { disk: COUNT, blobs: listOf(BLOB_ID) };
const PLANNED = fieldsOf<{ life: number; number: number; plan: number }>({
  life: COUNT,
  number: COUNT,
  plan: COUNT,
});

type Fields<Input> = { readonly [Name in keyof Input]-?: FieldCodec<Input[Name]> };

const FORMATS: {
  readonly [Kind in keyof StoreChanges]: readonly [tag: number, fields: Fields<ChangeInput<Kind>>];
} = {
  createBucket: [160, SETTINGS],
  configureBucket: [161, SETTINGS],
  deleteBucket: [162, { bucket: TEXT }],
  put: [163, PUT],
  patch: [164, { ...EDIT, versionId: ANY_TEXT, patch: PATCH }],
  remove: [165, { ...MANNER, bucket: TEXT, files: listOf(REMOVAL) }],
  removeFolder: [166, { ...PLACE, ...MANNER }],
  move: [167, { ...MOVE, token: ANY_TEXT }],
  copy: [168, { ...MOVE, versionId: ANY_TEXT, at: optional(MOMENT), attributes: optional(ATTRIBUTES) }],
  beginUpload: [169, { ...PLACE, attributes: ATTRIBUTES }],
  putPart: [170, { ...PLACE, uploadId: TEXT, number: COUNT, body: BODY, etag: TEXT, checksum: TEXT }],
  completeUpload: [
    171,
    { ...EDIT, uploadId: TEXT, parts: listOf(CHOSEN_PART), etag: TEXT, patch: optional(PATCH) },
  ],
  abortUpload: [172, { ...PLACE, uploadId: TEXT }],
  lock: [
    173,
    { ...LOCK, isExclusive: FLAG, isDeep: FLAG, owner: TEXT, lockTokens: ANY_TEXTS, durationMs: COUNT },
  ],
  refreshLock: [174, { ...LOCK, durationMs: COUNT }],
  unlock: [175, LOCK],
  createSnapshot: [176, { bucket: TEXT, name: TEXT }],
  deleteSnapshot: [177, { bucket: TEXT, name: TEXT }],
  emptyTrash: [178, { bucket: TEXT, untilMs: COUNT }],
  boot: [179, { member: TEXT, token: TEXT, lastLife: COUNT, run: TEXT, voters: COUNT }],
  raiseFloor: [180, { life: COUNT, floor: COUNT }],
  roster: [181, { voters: COUNT, removed: listOf(TEXT) }],
  planCopies: [182, COPIES],
  haveCopies: [183, { disk: COUNT, blobs: listOf(PLANNED) }],
  loseCopies: [184, COPIES],
  dropCopies: [185, COPIES],
  sweep: [186, {}],
  purge: [187, PLACE],
  setEventRules: [188, { bucket: TEXT, patch: optional(PATCH), rules: EVENT_RULES }],
  takeEvents: [189, { target: TEXT, source: TEXT, done: COUNT }],
  post: [190, PUT],
};

export interface ChangeCodec {
  readonly kind: keyof StoreChanges;
  readonly tag: number;
  readonly input: FieldCodec<object>;
}

export const CHANGE_CODECS: readonly ChangeCodec[] = Object.entries(FORMATS).map(([kind, [tag, fields]]) => ({
  kind: kind as keyof StoreChanges,
  tag,
  input: fieldsOf<object>(fields),
}));
