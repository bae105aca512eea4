/**
 * MessagePack as Consul's snapshots have it: in the old form, where texts and bytes are one type. Libraries read that type as
 * UTF-8, which damages values. Here only a field called `Value` has bytes.
 */

const DEPTH_MAX = 64;

/** Takes JSON's values with whole numbers from 0, and bytes. */
export function packed(value: unknown): Buffer {
  if (value === null || value === undefined) return Buffer.of(0xc0);
  if (typeof value === 'boolean') return Buffer.of(value ? 0xc3 : 0xc2);
  if (typeof value === 'number' || typeof value === 'bigint') return packedNumber(value);
  if (typeof value === 'string') return packed(Buffer.from(value));
  if (value instanceof Uint8Array) return Buffer.concat([bytesHead(value.length), value]);
  if (Array.isArray(value)) return Buffer.concat([head(0xdd, value.length), ...value.map(packed)]);
  const fields = Object.entries(value);
  return Buffer.concat([head(0xdf, fields.length), ...fields.flat().map(packed)]);
}

/** What stands before so many bytes. */
export function bytesHead(length: number): Buffer {
  return length < 32 ? Buffer.of(0xa0 + length) : head(0xdb, length);
}

function head(type: number, length: number): Buffer {
  const bytes = Buffer.of(type, 0, 0, 0, 0);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

function packedNumber(value: number | bigint): Buffer {
  const isWhole =
    typeof value === 'bigint'
      ? BigInt.asUintN(64, value) === value
      : Number.isSafeInteger(value) && value >= 0;
  if (isWhole && value < 0x80) return Buffer.of(Number(value));
  const bytes = Buffer.alloc(9, isWhole ? 0xcf : 0xcb);
  if (isWhole) bytes.writeBigUInt64BE(BigInt(value), 1);
  else bytes.writeDoubleBE(Number(value), 1);
  return bytes;
}

/** The methods throw RangeError if the bytes are malformed. */
export class Unpacker {
  private readonly bytes: Buffer;
  private at = 0;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.at === this.bytes.length;
  }

  unsigned(size: number): number {
    return this.take(size).readUIntBE(0, size);
  }

  /** Numbers beyond the safe ones are `bigint`. Extensions, such as times, are null. */
  value(depth = 0, hasBytes = false): unknown {
    if (depth > DEPTH_MAX) throw new RangeError(`more than ${DEPTH_MAX} levels`);
    const type = this.unsigned(1);
    const raw = (length: number): unknown => (hasBytes ? this.take(length) : this.take(length).toString());
    if (type < 0x80) return type;
    if (type < 0x90) return this.map(type - 0x80, depth);
    if (type < 0xa0) return this.list(type - 0x90, depth);
    if (type < 0xc0) return raw(type - 0xa0);
    if (type < 0xc4) return [null, null, false, true][type - 0xc0];
    if (type < 0xc7) return raw(this.unsigned(1 << (type - 0xc4)));
    if (type < 0xca) return this.skip(this.unsigned(1 << (type - 0xc7)) + 1);
    if (type < 0xcc) return type === 0xca ? this.take(4).readFloatBE() : this.take(8).readDoubleBE();
    if (type < 0xd4) return this.integer(1 << (type & 3), type >= 0xd0);
    if (type < 0xd9) return this.skip((1 << (type - 0xd4)) + 1);
    if (type < 0xdc) return raw(this.unsigned(1 << (type - 0xd9)));
    if (type < 0xde) return this.list(this.unsigned(2 << (type - 0xdc)), depth);
    return type < 0xe0 ? this.map(this.unsigned(2 << (type - 0xde)), depth) : type - 0x100;
  }

  private integer(size: number, isSigned: boolean): number | bigint {
    const bits = BigInt(`0x${this.take(size).toString('hex')}`);
    const value = isSigned ? BigInt.asIntN(8 * size, bits) : bits;
    return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  }

  private list(count: number, depth: number): unknown[] {
    const items: unknown[] = [];
    while (items.length < count) items.push(this.value(depth + 1));
    return items;
  }

  private map(count: number, depth: number): object {
    const fields: [string, unknown][] = [];
    while (fields.length < count) {
      const name = this.value(depth + 1);
      fields.push([
        typeof name === 'string' ? name : '',
        this.value(depth + 1, depth === 0 && name === 'Value'),
      ]);
    }
    return Object.fromEntries(fields);
  }

  private skip(length: number): null {
    this.take(length);
    return null;
  }

  private take(length: number): Buffer {
    if (length > this.bytes.length - this.at) throw new RangeError('a record ends too soon');
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }
}
