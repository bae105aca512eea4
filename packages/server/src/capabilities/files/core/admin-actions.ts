/** What `synod files` asks of a member, as JSON. */

import type { BucketSettings, CopyFiles, FileChanges } from '@synod/coordination/files/model/file-changes.ts';
import type { FileLookup, FileQuestions } from '@synod/coordination/files/model/file-questions.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { FilePlace, ListedName } from '@synod/coordination/files/model/file-values.ts';
import { BLOB_TUNING } from '@synod/coordination/files/model/limits.ts';
import type { MemberThreadCalls } from './core-calls.ts';
import { reportHealth } from './health-report.ts';
import { PiecewiseUploads, type UploadPiece } from './piecewise-uploads.ts';
import type { ThreadCalls } from './thread-calls.ts';
import type { ThreadKeeper } from './thread-keeper.ts';
import { undoActions } from './undo-actions.ts';

type Question<Kind extends keyof FileQuestions> = Parameters<FileQuestions[Kind]>[0];
type Change<Kind extends keyof FileChanges> = Parameters<FileChanges[Kind]>[0];

export type FileAdminActions = ReturnType<typeof adminActions>;

/** A folder has only its key. */
export interface AdminEntry {
  readonly key: string;
  readonly size?: number;
  readonly etag?: string;
  readonly modifiedMs?: number;
}

export function adminActions(keeper: ThreadKeeper, member: ThreadCalls<MemberThreadCalls>['remote']) {
  const { files } = keeper;
  const uploads = new PiecewiseUploads(files);
  const done = () => ({});
  return {
    ...undoActions(files, uploads),
    buckets: async (_: object) => ({
      buckets: (await files.ask('buckets', {})).map(({ attributes, ...facts }) => facts),
    }),
    async setBucket(settings: BucketSettings) {
      const exists = (await files.ask('buckets', {})).some(({ name }) => name === settings.bucket);
      await files.change(exists ? 'configureBucket' : 'createBucket', settings);
      return { isCreated: !exists };
    },
    async list(question: Question<'list'>) {
      const page = await files.ask('list', question);
      return { ...page, entries: page.entries.map(adminEntry) };
    },
    async find(question: FileLookup) {
      const { file, folder } = await files.ask('find', question);
      return {
        file: file && adminEntry({ kind: 'file', key: question.key, file }),
        isFolder: folder !== undefined,
      };
    },
    async read({ etag, start, ...question }: FileLookup & { etag: string; start: number }) {
      const { file } = await files.ask('find', question);
      if (file?.etag !== etag)
        throw new FileRefusal('conditionFailed', `${question.key} has changed meanwhile`);
      if (!Number.isSafeInteger(start) || start < 0) throw new FileRefusal('badRequest', 'start');
      const chunks: Uint8Array[] = [];
      for await (const chunk of files.read(file, { start, end: start + BLOB_TUNING.blockBytes }))
        chunks.push(chunk);
      return { base64: Buffer.concat(chunks).toString('base64') };
    },
    write: (piece: UploadPiece) => uploads.take(piece),
    copy: (change: CopyFiles) => files.change('copy', change).then(done),
    async remove({ bucket, key }: FilePlace) {
      const [removed] = await files.change('remove', { bucket, files: [{ key }] });
      if (removed?.outcome === 'locked') throw new FileRefusal('locked', key);
      return {};
    },
    removeFolder: (place: FilePlace) => files.change('removeFolder', place).then(done),
    trash: (question: Question<'trash'>) => files.ask('trash', question),
    async emptyTrash({ bucket, untilMs }: { bucket: string; untilMs?: number | undefined }) {
      untilMs ??= await member.nowMs();
      return { ...(await files.change('emptyTrash', { bucket, untilMs })), untilMs };
    },
    purge: (place: FilePlace) => files.change('purge', place),
    snapshots: async (question: Question<'snapshots'>) => ({
      snapshots: await files.ask('snapshots', question),
    }),
    createSnapshot: (change: Change<'createSnapshot'>) => files.change('createSnapshot', change),
    deleteSnapshot: (change: Change<'deleteSnapshot'>) => files.change('deleteSnapshot', change).then(done),
    health: async ({ without = [] }: { without?: readonly string[] }) =>
      reportHealth(
        { life: (await keeper.whenOpen()).life, members: await member.members(false), without },
        await member.isFull(),
        member.reaches,
      ),
  };
}

function adminEntry(entry: ListedName): AdminEntry {
  if (entry.kind === 'prefix') return { key: entry.key };
  const { size, etag, modifiedMs } = entry.file;
  return { key: entry.key, size, etag, modifiedMs };
}
