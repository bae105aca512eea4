/** The uploads of `synod files cp`, whose bytes come in a row of calls to one member. */

import { createHash, type Hash, randomUUID } from 'node:crypto';
import { PassThrough } from 'node:stream';
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import type { PutFile } from '@synod/coordination/files/model/file-changes.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import mime from 'mime/lite';
import { ATTRIBUTE } from '../exchange/attribute-names.ts';

const UPLOADS_MAX = 64;
const IDLE_MS = 60_000;

export interface UploadPiece extends FilePlace {
  /** As the answer to the first piece gave it. */
  readonly upload?: string | undefined;
  readonly base64: string;
  /** Marks the last piece, and is the MD5 of them all. */
  readonly md5?: string | undefined;
  /** For a file from a backup. Counts in the first piece. */
  readonly restores?: Pick<PutFile, 'ifRevision' | 'etag' | 'attributes'>;
}

interface Upload {
  readonly body: PassThrough;
  readonly hash: Hash;
  readonly idle: NodeJS.Timeout;
  readonly written: Promise<unknown>;
}

export class PiecewiseUploads {
  private readonly files: FileAccess;
  private readonly open = new Map<string, Upload>();

  constructor(files: FileAccess) {
    this.files = files;
  }

  async take(piece: UploadPiece): Promise<{ upload: string }> {
    const id = piece.upload ?? (await this.begin(piece));
    const upload = this.open.get(id);
    if (upload === undefined) throw new FileRefusal('noSuchUpload', piece.key);
    const { body, hash, idle, written } = upload;
    try {
      const bytes = Buffer.from(piece.base64, 'base64');
      idle.refresh();
      hash.update(bytes);
      await Promise.race([new Promise((resolve) => body.write(bytes, resolve)), written]);
      if (piece.md5 === undefined) return { upload: id };
      if (piece.md5 !== hash.copy().digest('hex'))
        throw new FileRefusal('badRequest', 'the checksum of the upload');
      body.end();
      await written;
    } catch (error) {
      this.end(id);
      throw error;
    }
    this.end(id);
    return { upload: id };
  }

  private async begin({ bucket, key, restores }: UploadPiece): Promise<string> {
    const { files } = this;
    await files.ask('mayPut', { bucket, key, size: 0 });
    if (this.open.size >= UPLOADS_MAX)
      throw new FileRefusal('tooLarge', `more than ${UPLOADS_MAX} uploads at once`);
    const id = randomUUID();
    const source = new PassThrough();
    const hash = createHash('md5');
    const type = mime.getType(key);
    const attributes = type === null ? {} : { [ATTRIBUTE.contentType]: type };
    const written = files.write(source, (body) =>
      files.change('put', { etag: hash.digest('hex'), attributes, ...restores, bucket, key, body }),
    );
    // The next piece gets a failure, if one comes.
    written.catch(() => {});
    this.open.set(id, { body: source, hash, written, idle: setTimeout(() => this.end(id), IDLE_MS) });
    return id;
  }

  /** A body that is destroyed before its end fails its write. */
  private end(id: string): void {
    const upload = this.open.get(id);
    this.open.delete(id);
    clearTimeout(upload?.idle);
    upload?.body.destroy();
  }
}
