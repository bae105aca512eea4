/** Changes of single files. Each does all its checks before it writes, so a refusal leaves nothing behind. */
import type { ChangeInput, ChangeOutput } from '../model/blob-upkeep.ts';
import type {
  ChangeManner,
  FileCondition,
  FileRemoval,
  FileRemoved,
  FileTarget,
  PutFile,
} from '../model/file-changes.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import type { StoredFile } from '../model/file-values.ts';
import { REMOVALS_MAX } from '../model/limits.ts';
import { patched } from './file-attributes.ts';
import { lockEnd } from './file-locks.ts';
import type { RowSteps } from './file-parts.ts';
import type { BucketEdit, FileRow } from './file-tables.ts';
import { EMPTY_CONTENT, storedFile } from './file-versions.ts';
import { isFolderName, parentOf } from './name-tree.ts';
import { type ByteText, checkedKey } from './row-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

/** What conditions are compared with. A folder has neither field. */
type Present = Partial<Pick<FileRow, 'etag' | 'revision'>> | undefined;

function holds({ ifMatch, ifNoneMatch, ifRevision }: FileCondition, present: Present): boolean {
  const matches = (etags: readonly string[]) =>
    present !== undefined && etags.some((etag) => etag === '*' || etag === present.etag);
  if (ifMatch !== undefined && !matches(ifMatch)) return false;
  if (ifNoneMatch !== undefined && matches(ifNoneMatch)) return false;
  return ifRevision === undefined || ifRevision === (present?.revision ?? 0);
}

export function checkCondition(target: FileTarget, present: Present): void {
  if (holds(target, present)) return;
  throw new FileRefusal(
    present === undefined && target.ifMatch !== undefined ? 'noSuchKey' : 'conditionFailed',
    target.key,
  );
}

export function fileKey(key: string): ByteText {
  if (key === '') throw new FileRefusal('badKey');
  return checkedKey(key);
}

/** Refuses a file that may not be written. @returns the file that it would replace */
export function checkPut(
  { tree, locks, buckets, versions }: FileStoreParts,
  edit: Omit<BucketEdit, 'revision'>,
  target: FileTarget & ChangeManner,
  growthBytes: number,
): FileRow | undefined {
  const { bucket } = edit;
  const key = fileKey(target.key);
  if (target.asMount) {
    if (!tree.hasParent(bucket, key)) throw new FileRefusal('noParent', target.key);
    const rival = isFolderName(key)
      ? (tree.folder(bucket, key) ?? tree.file(bucket, key.slice(0, -1)))
      : tree.folder(bucket, `${key}/`);
    if (rival !== undefined) throw new FileRefusal('nameTaken', target.key);
  }
  const replaced = tree.file(bucket, key);
  checkCondition(target, replaced);
  locks.check(edit, key, replaced === undefined ? 'name' : 'content', target);
  buckets.checkQuota(bucket, growthBytes - versions.freedBytes(bucket, key));
  return replaced;
}

export function* putFile(
  store: FileStoreParts,
  edit: BucketEdit,
  put: PutFile,
): RowSteps<ChangeOutput<'put'>> {
  const { body, etag, keepsAttributes } = put;
  const replaced = checkPut(store, edit, put, body.size);
  const kept = Object.entries(replaced?.attributes ?? {}).filter(
    ([name]) => keepsAttributes !== undefined && name.startsWith(keepsAttributes),
  );
  const attributes = patched(Object.fromEntries(kept), put.attributes);
  const parts = body.size === 0 ? [] : [yield* store.parts.create(edit, body)];
  const fate = put.asMount && replaced?.size === 0 ? 'hidden' : 'trashed';
  const file = store.versions.write(
    edit,
    fileKey(put.key),
    { size: body.size, etag, attributes, parts },
    fate,
  );
  return { file: storedFile(file), hasReplaced: replaced !== undefined };
}

export function patchFile(
  { versions, tree, locks }: FileStoreParts,
  edit: BucketEdit,
  change: ChangeInput<'patch'>,
): StoredFile {
  const key = fileKey(change.key);
  const version = versions.find(edit.bucket, key, change.versionId);
  const file = version?.isDeleteMarker ? undefined : version?.file;
  const isFolder = change.asMount && isFolderName(key) && tree.folder(edit.bucket, key) !== undefined;
  if (file === undefined && !isFolder)
    throw new FileRefusal(change.versionId === undefined ? 'noSuchKey' : 'noSuchVersion', change.key);
  checkCondition(change, file ?? {});
  locks.check(edit, key, 'content', change);
  const attributes = patched(file?.attributes ?? {}, change.patch);
  return storedFile(
    file === undefined
      ? versions.write(edit, key, { ...EMPTY_CONTENT, attributes })
      : versions.setAttributes(edit, key, file, attributes),
  );
}

export function* removeFiles(
  store: FileStoreParts,
  edit: BucketEdit,
  change: ChangeInput<'remove'>,
): RowSteps<FileRemoved[]> {
  if (change.files.length > REMOVALS_MAX)
    throw new FileRefusal('tooLarge', `more than ${REMOVALS_MAX} files`);
  for (const { key } of change.files) fileKey(key);
  const results: FileRemoved[] = [];
  for (const removal of change.files) {
    results.push(removeFile(store, edit, removal, change));
    yield;
  }
  return results;
}

function removeFile(
  store: FileStoreParts,
  edit: BucketEdit,
  removal: FileRemoval,
  manner: ChangeManner,
): FileRemoved {
  const { versions, locks, tree } = store;
  const { versionId } = removal;
  const key = fileKey(removal.key);
  const untouched = (outcome: FileRemoved['outcome']) => ({ outcome, isDeleteMarker: false, versionId });
  const file =
    versionId === undefined ? tree.file(edit.bucket, key) : versions.find(edit.bucket, key, versionId)?.file;
  if (!holds(removal, file)) return untouched(file === undefined ? 'absent' : 'conditionFailed');
  if (file === undefined && manner.asMount) return untouched('absent');
  if (locks.obstacle(edit, key, 'name', manner) !== undefined) return untouched('locked');
  const result =
    versionId === undefined ? versions.remove(edit, key) : versions.removeVersion(edit, key, versionId);
  const remains = isFolderName(key) ? tree.folder(edit.bucket, key) : tree.file(edit.bucket, key);
  if (remains === undefined) locks.endOn(edit, key);
  if (manner.asMount) keepParent(store, edit, key);
  return result;
}

/** Gives the parent a marker if it has gone with its last file. */
export function keepParent({ tree, versions }: FileStoreParts, edit: BucketEdit, key: ByteText): void {
  if (!tree.hasParent(edit.bucket, key)) versions.write(edit, parentOf(key), EMPTY_CONTENT);
}

export function lockFile(
  store: FileStoreParts,
  edit: BucketEdit,
  change: ChangeInput<'lock'>,
): ChangeOutput<'lock'> {
  const { tree, locks, versions } = store;
  const { token, isExclusive, isDeep, owner, user } = change;
  const key = checkedKey(change.key);
  const present = isFolderName(key) ? tree.folder(edit.bucket, key) : tree.file(edit.bucket, key);
  const isCreated = key !== '' && present === undefined;
  if (isCreated) checkPut(store, edit, { ...change, asMount: true }, 0);
  const lock = {
    key: change.key,
    token,
    isExclusive,
    isDeep,
    owner,
    user,
    expiresMs: lockEnd(edit.nowMs, change.durationMs),
  };
  locks.grant(edit, lock);
  if (isCreated) versions.write(edit, key, EMPTY_CONTENT);
  return { lock, isCreated };
}
