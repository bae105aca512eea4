/** The open uploads of a bucket, over as many pages as the reader wants. */
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import type { FileQuestions } from '@synod/coordination/files/model/file-questions.ts';
import type { OpenUpload } from '@synod/coordination/files/model/file-values.ts';
import { PAGE_ENTRIES_MAX } from '@synod/coordination/files/model/limits.ts';
import { present } from '@synod/coordination/state/present.ts';

export async function* allUploads(
  files: FileAccess,
  from: Omit<Parameters<FileQuestions['uploads']>[0], 'limit'>,
): AsyncGenerator<OpenUpload> {
  for (;;) {
    const { entries, isTruncated } = await files.ask('uploads', { ...from, limit: PAGE_ENTRIES_MAX });
    yield* entries;
    if (!isTruncated) return;
    const last = present(entries.at(-1), 'a truncated page has an entry');
    from = { ...from, after: last.key, afterUploadId: last.uploadId };
  }
}
