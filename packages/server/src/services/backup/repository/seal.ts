/**
 * Makes the stored form of a chunk or manifest: compressed, and with a checksum or encrypted.
 *
 *     without a key:  form u8 · content · CRC-32 of both
 *     with a key:     AES-256-GCM of (form u8 · content) · tag (16 bytes)
 *
 * Each file has a key of its own, derived from its random name, and the nonce is the offset in the file. So no nonce is
 * used twice, and nothing can be moved unnoticed.
 */
import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createHmac,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  subtle,
  type webcrypto,
} from 'node:crypto';
import { constants, crc32, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { isPublicLine } from '../../../base/flags/passphrase-file.ts';

const FORM = { plain: 1, zstd: 2 } as const;
const CIPHER = 'aes-256-gcm';
const TAG_BYTES = 16;
const SUM_BYTES = 4;
const ID_BYTES = 21;
const POOL_BYTES_MIN = 64 * 1024;

export class BackupSeal {
  /** Tells keys apart, and reveals nothing of them. Undefined: there is no key. */
  readonly keyCheck: string | undefined;
  readonly keyName: string;
  /** Anybody can know the key. */
  readonly isPublic: boolean;
  private readonly passphrase: string | undefined;
  private readonly idKey: KeyObject | undefined;
  /** `idKey` in the form that `subtle` takes. */
  private poolKey: webcrypto.CryptoKey | undefined;
  private last: { readonly path: string; readonly key: KeyObject } | undefined;

  constructor(passphrase: string | undefined) {
    this.passphrase = passphrase;
    this.keyCheck = passphrase && derive(passphrase, 'check').toString('hex');
    this.keyName = keyNameOf(this.keyCheck);
    this.isPublic = isPublicLine(passphrase ?? '');
    if (passphrase !== undefined) this.idKey = createSecretKey(derive(passphrase, 'ids'));
  }

  /** With a key, nobody else can tell whether a backup has some known content. */
  idOf(content: Uint8Array | string): string {
    const digest = this.idKey === undefined ? createHash('sha256') : createHmac('sha256', this.idKey);
    return digest.update(content).digest().toString('base64url', 0, ID_BYTES);
  }

  /** As `idOf`. A long content is hashed on another thread. */
  async idInPool(content: Buffer): Promise<string> {
    if (content.length < POOL_BYTES_MIN) return this.idOf(content);
    const bytes = content as Buffer<ArrayBuffer>;
    this.poolKey ??= this.idKey?.toCryptoKey({ name: 'HMAC', hash: 'SHA-256' }, false, ['sign']);
    const key = this.poolKey;
    const digest = await (key === undefined
      ? subtle.digest('SHA-256', bytes)
      : subtle.sign('HMAC', key, bytes));
    return Buffer.from(digest).toString('base64url', 0, ID_BYTES);
  }

  close(content: Uint8Array, path: string, offset: number): Buffer {
    const packed = zstdCompressSync(content, zstdOptions(content.length));
    const body = Buffer.concat(
      packed.length < content.length ? [Buffer.of(FORM.zstd), packed] : [Buffer.of(FORM.plain), content],
    );
    if (this.passphrase === undefined) {
      const sum = Buffer.alloc(SUM_BYTES);
      sum.writeUInt32BE(crc32(body));
      return Buffer.concat([body, sum]);
    }
    const cipher = createCipheriv(CIPHER, this.keyOf(this.passphrase, path), nonceOf(offset));
    return Buffer.concat([cipher.update(body), cipher.final(), cipher.getAuthTag()]);
  }

  /** Undefined: the bytes are damaged. */
  open(stored: Buffer, path: string, offset: number): Buffer | undefined {
    try {
      const body = this.bodyOf(stored, path, offset);
      if (body?.[0] === FORM.zstd) return zstdDecompressSync(body.subarray(1));
      return body?.[0] === FORM.plain ? body.subarray(1) : undefined;
    } catch {
      return undefined;
    }
  }

  private bodyOf(stored: Buffer, path: string, offset: number): Buffer | undefined {
    if (this.passphrase === undefined) {
      const body = stored.subarray(0, -SUM_BYTES);
      return crc32(body) === stored.readUInt32BE(body.length) ? Buffer.from(body) : undefined;
    }
    const key = this.keyOf(this.passphrase, path);
    const cipher = createDecipheriv(CIPHER, key, nonceOf(offset), { authTagLength: TAG_BYTES });
    const body = cipher.setAuthTag(stored.subarray(-TAG_BYTES)).update(stored.subarray(0, -TAG_BYTES));
    cipher.final();
    return body;
  }

  private keyOf(passphrase: string, path: string): KeyObject {
    if (this.last?.path !== path)
      this.last = { path, key: createSecretKey(derive(passphrase, `file ${path}`)) };
    return this.last.key;
  }
}

/** The names of labels and packs contain this. */
export function keyNameOf(keyCheck: string | null | undefined): string {
  return keyCheck?.slice(0, 8) ?? '00000000';
}

/** With the size, zstd prepares no larger tables than it needs, and Node makes one buffer for the result. */
function zstdOptions(bytes: number) {
  return {
    params: { [constants.ZSTD_c_compressionLevel]: 1 },
    pledgedSrcSize: bytes,
    chunkSize: bytes + 1024,
  };
}

function derive(passphrase: string, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', passphrase, 'synod backup 1', purpose, 32));
}

function nonceOf(offset: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUInt32BE(offset, 8);
  return nonce;
}
