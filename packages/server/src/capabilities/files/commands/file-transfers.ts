/** Copies files and folders into the store, out of it, and within it. */
import { isUtf8 } from 'node:buffer';
import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { access, constants, mkdir, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { assert } from '@synod/consensus';
import type { CopyFiles } from '@synod/coordination/files/model/file-changes.ts';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import { KEY_BYTES_MAX } from '@synod/coordination/files/model/limits.ts';
import type { CommandContext } from '../../../terminal/commands/client-command.ts';
import type { OwnContext } from '../../../terminal/commands/own-commands.ts';
import { callFiles, entriesOf, type FoundPath } from './file-calls.ts';
import { keyText } from './file-texts.ts';

/** As base64 it fits into a request of the default size. */
export const PIECE_BYTES = 768 * 1024;
const COPIES_AT_ONCE = 64;
/** These errors of the file system are about one name. The rest of a folder can still be copied. */
const NAME_PROBLEMS: Readonly<Record<string, string>> = {
  EEXIST: 'a file has the name of its folder',
  ENOTDIR: 'a file has the name of its folder',
  EISDIR: 'a directory has its name',
  ENAMETOOLONG: 'its name is too long for the file system',
  EACCES: 'permission is denied',
};

export class FileTransfers {
  readonly totals = { files: 0, bytes: 0, skipped: 0 };
  private readonly context: OwnContext & Pick<CommandContext, 'terminal'>;

  constructor(context: FileTransfers['context']) {
    this.context = context;
  }

  async upload(source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>, to: FilePlace): Promise<void> {
    const hash = createHash('md5');
    let upload: string | undefined;
    let base64 = '';
    let size = 0;
    for await (const chunk of source) {
      if (base64 !== '') ({ upload } = await callFiles(this.context, 'write', { ...to, upload, base64 }));
      base64 = Buffer.from(chunk).toString('base64');
      hash.update(chunk);
      size += chunk.length;
    }
    await callFiles(this.context, 'write', { ...to, upload, base64, md5: hash.digest('hex') });
    this.count(to.key, size);
  }

  uploadFile(path: string, to: FilePlace): Promise<void> {
    return this.upload(createReadStream(path, { highWaterMark: PIECE_BYTES }), to);
  }

  async uploadFolder(directory: string, { bucket, key }: FilePlace): Promise<void> {
    const entries = await readdir(directory, { withFileTypes: true, encoding: 'buffer' });
    if (entries.length === 0 && key !== '') await this.upload([], { bucket, key });
    for (const entry of entries) {
      const path = join(directory, entry.name.toString());
      const to = { bucket, key: `${key}${entry.name}${entry.isDirectory() ? '/' : ''}` };
      if (!isUtf8(entry.name)) this.skip(path, 'its name is not UTF-8');
      else if (Buffer.byteLength(to.key) > KEY_BYTES_MAX)
        this.skip(path, `its key would have more than ${KEY_BYTES_MAX} bytes`);
      else if (entry.isDirectory()) await this.orSkip(path, () => this.uploadFolder(path, to));
      else if (entry.isFile()) await this.orSkip(path, () => this.uploadFile(path, to));
      else this.skip(path, 'it is neither a file nor a directory');
    }
  }

  async downloadToOutput(from: FoundPath): Promise<void> {
    for await (const bytes of this.download(from)) this.context.terminal.out(bytes);
  }

  async downloadFile(from: FoundPath, path: string): Promise<void> {
    await saveWhole(path, this.download(from));
    this.count(from.key, from.file?.size ?? 0);
  }

  async downloadFolder(folder: FoundPath, directory: string): Promise<void> {
    await mkdir(directory, { recursive: true });
    for await (const file of entriesOf(this.context, folder, '')) {
      const rest = file.key.slice(folder.key.length);
      if (/(^|\/)(\.\.?(\/|$)|\/)|\0/.test(rest)) {
        this.skip(file.key, 'its key is no path below the directory');
        continue;
      }
      const isMarker = file.key.endsWith('/');
      const path = join(directory, rest);
      await this.orSkip(file.key, async () => {
        await mkdir(isMarker ? path : dirname(path), { recursive: true });
        if (!isMarker) await this.downloadFile({ ...folder, key: file.key, file }, path);
      });
    }
  }

  /** File by file, and leaves the target's other files alone. */
  async copy(from: FoundPath, to: FilePlace): Promise<void> {
    const { bucket, at } = from;
    const batch: CopyFiles[] = [];
    const sendBatch = () => Promise.all(batch.splice(0).map((copy) => callFiles(this.context, 'copy', copy)));
    for await (const { key, size = 0 } of from.file === undefined
      ? entriesOf(this.context, from, '')
      : [from.file]) {
      const target = { bucket: to.bucket, key: to.key + key.slice(from.key.length) };
      if (target.key === '') continue;
      if (batch.push({ from: { bucket, key }, to: target, at }) === COPIES_AT_ONCE) await sendBatch();
      this.count(key, size);
    }
    await sendBatch();
  }

  private async *download({ bucket, key, at, file }: FoundPath): AsyncGenerator<Uint8Array> {
    assert(file?.size !== undefined && file.etag !== undefined, 'only a file is downloaded');
    const { size, etag } = file;
    for (let start = 0; start < size; ) {
      const { base64 } = await callFiles(this.context, 'read', { bucket, key, at, etag, start });
      const bytes = Buffer.from(base64, 'base64');
      start += bytes.length;
      yield bytes;
    }
  }

  /** The marker of a folder is no file. */
  private count(key: string, bytes: number): void {
    if (key.endsWith('/')) return;
    this.totals.files++;
    this.totals.bytes += bytes;
  }

  private orSkip(name: string, copy: () => Promise<void>): Promise<void> {
    return copy().catch((error: NodeJS.ErrnoException) => {
      const problem = error.syscall && NAME_PROBLEMS[error.code ?? ''];
      if (!problem) throw error;
      this.skip(name, problem);
    });
  }

  private skip(name: string, reason: string): void {
    this.totals.skipped++;
    this.context.terminal.error(`Skipped ${keyText(name)}: ${reason}\n`);
  }
}

/** Replaces a local file only when all bytes have come. */
async function saveWhole(path: string, bytes: AsyncIterable<Uint8Array>): Promise<void> {
  const existing = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
  // A device or a pipe must stay what it is.
  if (existing?.isFile() === false) return await writeFile(path, bytes);
  // An error should name the directory, and not the temporary file.
  await access(dirname(path), constants.W_OK);
  const aside = join(dirname(path), `.synod-${randomUUID()}`);
  try {
    await writeFile(aside, bytes, { flush: true, mode: existing?.mode ?? 0o666 });
    await rename(aside, path);
  } finally {
    await rm(aside, { force: true });
  }
}
