/** Copies files and folders into the store, out of it, and within it. */
import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { access, constants, mkdir, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { CopyFiles } from '@synod/coordination/files/model/file-changes.ts';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import type { CommandContext } from '../client-command.ts';
import type { OwnContext } from '../own-commands.ts';
import { callFiles, entriesOf, type FoundPath } from './file-calls.ts';
import { keyText } from './file-texts.ts';

/** As base64 it fits into a request of the default size. */
const PIECE_BYTES = 768 * 1024;
const COPIES_AT_ONCE = 64;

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
    for await (const chunk of source) {
      if (base64 !== '') ({ upload } = await callFiles(this.context, 'write', { ...to, upload, base64 }));
      base64 = Buffer.from(chunk).toString('base64');
      hash.update(chunk);
      this.totals.bytes += chunk.length;
    }
    await callFiles(this.context, 'write', { ...to, upload, base64, md5: hash.digest('hex') });
    this.totals.files++;
  }

  uploadFile(path: string, to: FilePlace): Promise<void> {
    return this.upload(createReadStream(path, { highWaterMark: PIECE_BYTES }), to);
  }

  async uploadFolder(directory: string, { bucket, key }: FilePlace): Promise<void> {
    const entries = await readdir(directory, { withFileTypes: true });
    if (entries.length === 0 && key !== '') await this.upload([], { bucket, key });
    for (const entry of entries) {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) await this.uploadFolder(path, { bucket, key: `${key}${entry.name}/` });
      else if (entry.isFile()) await this.uploadFile(path, { bucket, key: key + entry.name });
      else this.skip(path, 'it is neither a file nor a directory');
    }
  }

  async *download({ bucket, key, at, file }: FoundPath): AsyncGenerator<Uint8Array> {
    for (let start = 0; start < file!.size!; ) {
      const { base64 } = await callFiles(this.context, 'read', { bucket, key, at, etag: file!.etag!, start });
      const bytes = Buffer.from(base64, 'base64');
      start += bytes.length;
      this.totals.bytes += bytes.length;
      yield bytes;
    }
    this.totals.files++;
  }

  /** Replaces a local file only when the download is whole. */
  async downloadFile(from: FoundPath, path: string): Promise<void> {
    const existing = await stat(path).catch(() => undefined);
    // A device or a pipe must stay what it is.
    if (existing?.isFile() === false) return await writeFile(path, this.download(from));
    // An error should name the directory, and not the temporary file.
    await access(dirname(path), constants.W_OK);
    const aside = join(dirname(path), `.synod-${randomUUID()}`);
    try {
      await writeFile(aside, this.download(from), { flush: true, mode: existing?.mode ?? 0o666 });
      await rename(aside, path);
    } finally {
      await rm(aside, { force: true });
    }
  }

  async downloadFolder(folder: FoundPath, directory: string): Promise<void> {
    for await (const file of entriesOf(this.context, folder, '')) {
      const rest = file.key.slice(folder.key.length);
      if (/(^|\/)(\.\.?(\/|$)|\/)|\0/.test(rest)) {
        this.skip(file.key, 'its key is no path below the directory');
        continue;
      }
      const isMarker = file.key.endsWith('/');
      const path = join(directory, rest);
      await mkdir(isMarker ? path : dirname(path), { recursive: true });
      if (!isMarker) await this.downloadFile({ ...folder, key: file.key, file }, path);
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
      this.totals.files++;
      this.totals.bytes += size;
    }
    await sendBatch();
  }

  private skip(name: string, reason: string): void {
    this.totals.skipped++;
    this.context.terminal.error(`Skipped ${keyText(name)}: ${reason}\n`);
  }
}
