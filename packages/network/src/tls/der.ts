/** Reads and writes DER, as far as certificates need it: a tag, a length, the content. */

export function element(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(content);
  return Buffer.concat([Buffer.from([tag, ...lengthOf(body)]), body]);
}

/** A length below 128 is one byte; otherwise the number of length bytes comes first. */
function lengthOf({ length }: Buffer): number[] {
  if (length < 0x80) return [length];
  return length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
}

export const sequence = (...content: readonly Uint8Array[]): Buffer => element(0x30, ...content);
export const setOf = (...content: readonly Uint8Array[]): Buffer => element(0x31, ...content);
export const objectId = (bytes: readonly number[]): Buffer => element(0x06, Buffer.from(bytes));
export const utf8 = (value: string): Buffer => element(0x0c, Buffer.from(value));
export const octets = (value: Uint8Array): Buffer => element(0x04, value);
export const bits = (value: Uint8Array, unusedBits = 0): Buffer =>
  element(0x03, Buffer.from([unusedBits]), value);
export const truth = (): Buffer => element(0x01, Buffer.from([0xff]));
/** Takes bytes whose first bit is 0, because the number must not be negative. */
export const integer = (bytes: Uint8Array): Buffer => element(0x02, bytes);

/** Whole seconds, UTC. RFC 5280 demands a year of two digits until 2049. */
export function time(date: Date): Buffer {
  const text = `${date.toISOString().replace(/[-:T]/g, '').slice(0, 14)}Z`;
  return date.getUTCFullYear() < 2050
    ? element(0x17, Buffer.from(text.slice(2)))
    : element(0x18, Buffer.from(text));
}

export function pem(label: string, der: Uint8Array): string {
  const text = Buffer.from(der).toString('base64').replace(/.{64}/g, '$&\n').trimEnd();
  return `-----BEGIN ${label}-----\n${text}\n-----END ${label}-----\n`;
}

/** A longer length would not fit in memory. */
const LENGTH_BYTES_MAX = 4;

/** Reads DER one element after the other. Throws if the bytes are not what is expected. */
export class DerReader {
  private readonly bytes: Buffer;
  private at = 0;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  /** The tag of the next element; undefined: there is none. */
  get nextTag(): number | undefined {
    return this.bytes[this.at];
  }

  /** Returns the content of the next element, which must have this tag. */
  take(tag: number): Buffer {
    if (this.nextTag !== tag) throw new Error('it is not in DER, or not what it should be');
    this.at++;
    const length = this.takeLength();
    const end = this.at + length;
    if (end > this.bytes.length) throw new Error('it is cut short');
    const content = this.bytes.subarray(this.at, end);
    this.at = end;
    return content;
  }

  enter(tag: number): DerReader {
    return new DerReader(this.take(tag));
  }

  private takeLength(): number {
    const first = this.takeByte();
    if (first < 0x80) return first;
    const count = first & 0x7f;
    if (count === 0 || count > LENGTH_BYTES_MAX) throw new Error('it is not in DER');
    let length = 0;
    for (let at = 0; at < count; at++) length = length * 256 + this.takeByte();
    return length;
  }

  private takeByte(): number {
    const byte = this.bytes[this.at++];
    if (byte === undefined) throw new Error('it is cut short');
    return byte;
  }
}
