/** The file store as a protocol uses it. Every method rejects with a `FileRefusal` for an expected failure. */
import type { FileChanges } from './file-changes.ts';
import type { FileQuestions } from './file-questions.ts';
import type { StoredFile, WrittenBody } from './file-values.ts';

export interface FileAccess {
  /** Sees every change that was acknowledged before, at any member. Questions of one turn share a quorum round. */
  ask<Kind extends keyof FileQuestions>(
    kind: Kind,
    question: Parameters<FileQuestions[Kind]>[0],
  ): Promise<ReturnType<FileQuestions[Kind]>>;

  change<Kind extends keyof FileChanges>(
    kind: Kind,
    change: Parameters<FileChanges[Kind]>[0],
  ): Promise<ReturnType<FileChanges[Kind]>>;

  /**
   * Stores bytes on enough disks, in bounded memory. Then `name` gives them a name with `put` or `putPart`. If `source`
   * or `name` throws, the error is passed on and the bytes are garbage. The source must not reuse its chunks.
   */
  write<Result>(
    source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    name: (body: WrittenBody) => Promise<Result>,
  ): Promise<Result>;

  /** The checked bytes of a file that `find` gave, from `start` to before `end` (F12). */
  read(file: StoredFile, range?: { readonly start: number; readonly end: number }): AsyncIterable<Uint8Array>;
}
