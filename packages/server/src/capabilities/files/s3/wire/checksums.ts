/** S3's checksums: their algorithms, how they are kept and shown, and how those of parts give that of an object. */
import { createHash } from 'node:crypto';
import { assert, crc32c } from '@synod/consensus';
import type { FileAttributes, FilePart } from '@synod/coordination/files/model/file-values.ts';
import { crc32 } from '@synod/runtime/checksums/fast-crc.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import type { XmlFields } from '../../exchange/xml-writer.ts';
import { CRC64_POLYNOMIAL, Crc64, timesX } from './crc64.ts';
import { S3Error } from './s3-error.ts';

export interface RunningChecksum {
  update(bytes: Uint8Array): void;
  digest(): Buffer;
}

export interface ChecksumAlgorithm {
  readonly name: string;
  readonly bytes: number;
  readonly begin: () => RunningChecksum;
  /** Of a CRC, with its bits reversed. */
  readonly polynomial?: bigint;
}

export interface S3Checksum {
  readonly algorithm: ChecksumAlgorithm;
  /** `COMPOSITE` is the checksum of the parts' checksums. */
  readonly type: 'FULL_OBJECT' | 'COMPOSITE';
  /** In base64. Empty for an open upload. */
  readonly value: string;
}

export const CHECKSUM_HEADER = 'x-amz-checksum-';

const ALGORITHMS: readonly ChecksumAlgorithm[] = [
  { name: 'crc32', bytes: 4, polynomial: 0xedb88320n, begin: () => runningCrc(crc32) },
  {
    name: 'crc32c',
    bytes: 4,
    polynomial: 0x82f63b78n,
    begin: () => runningCrc((bytes, before) => crc32c(bytes, 0, bytes.length, before)),
  },
  { name: 'crc64nvme', bytes: 8, polynomial: CRC64_POLYNOMIAL, begin: () => new Crc64() },
  { name: 'md5', bytes: 16, begin: () => createHash('md5') },
  { name: 'sha1', bytes: 20, begin: () => createHash('sha1') },
  { name: 'sha256', bytes: 32, begin: () => createHash('sha256') },
  { name: 'sha512', bytes: 64, begin: () => createHash('sha512') },
];

export function algorithmNamed(text: string): ChecksumAlgorithm {
  const algorithm = ALGORITHMS.find(({ name }) => name === text.toLowerCase());
  if (algorithm !== undefined) return algorithm;
  throw new S3Error(
    'InvalidRequest',
    `The checksum ${text} is not supported. Use one of ${ALGORITHMS.map(({ name }) => name).join(', ')}.`,
  );
}

export function storedChecksum(attributes: FileAttributes): S3Checksum | undefined {
  const name = attributes[ATTRIBUTE.checksumAlgorithm];
  if (name === undefined) return undefined;
  const type = attributes[ATTRIBUTE.checksumType] === 'COMPOSITE' ? 'COMPOSITE' : 'FULL_OBJECT';
  return { algorithm: algorithmNamed(name), type, value: attributes[ATTRIBUTE.checksum] ?? '' };
}

/** The object's checksum, if its parts have values of the same algorithm. */
export function checksumSharedByParts(attributes: FileAttributes): S3Checksum | undefined {
  const checksum = storedChecksum(attributes);
  const isShared =
    checksum?.type === 'COMPOSITE' || checksum?.algorithm.name === attributes[ATTRIBUTE.partsAlgorithm];
  return isShared ? checksum : undefined;
}

export function checksumAttributes(checksum: S3Checksum | undefined): FileAttributes {
  if (checksum === undefined) return {};
  return {
    [ATTRIBUTE.checksumAlgorithm]: checksum.algorithm.name,
    [ATTRIBUTE.checksumType]: checksum.type,
    [ATTRIBUTE.checksum]: checksum.value,
  };
}

export function checksumHeaders(checksum: S3Checksum | undefined): Record<string, string> {
  if (checksum === undefined) return {};
  return {
    [CHECKSUM_HEADER + checksum.algorithm.name]: checksum.value,
    [`${CHECKSUM_HEADER}type`]: checksum.type,
  };
}

export function checksumElementName({ algorithm }: S3Checksum): string {
  return `Checksum${algorithm.name.toUpperCase()}`;
}

/** The element for a checksum, or for a part's value of the same algorithm. */
export function checksumField(checksum: S3Checksum | undefined, value = checksum?.value): XmlFields {
  return checksum === undefined ? {} : { [checksumElementName(checksum)]: value || undefined };
}

/** What listings say about a checksum. */
export function checksumKindFields(checksum: S3Checksum | undefined): XmlFields {
  return { ChecksumAlgorithm: checksum?.algorithm.name.toUpperCase(), ChecksumType: checksum?.type };
}

type SummedPart = Pick<FilePart, 'size' | 'checksum'>;

/** Reads no data. `FULL_OBJECT` needs a CRC. */
export function checksumOfParts(
  { algorithm, type }: Omit<S3Checksum, 'value'>,
  parts: readonly SummedPart[],
): string {
  if (type === 'FULL_OBJECT') return combineCrcs(algorithm, parts).toString('base64');
  const sum = algorithm.begin();
  for (const { checksum } of parts) sum.update(Buffer.from(checksum, 'base64'));
  return `${sum.digest().toString('base64')}-${parts.length}`;
}

/** The CRC of A followed by B is crc(A) · x^(bits of B) + crc(B), modulo the polynomial. */
function combineCrcs({ bytes, polynomial }: ChecksumAlgorithm, parts: readonly SummedPart[]): Buffer {
  assert(polynomial !== undefined, 'only an upload with a CRC has a checksum of the full object');
  const one = 1n << BigInt(8 * bytes - 1);
  const multiply = (left: bigint, right: bigint): bigint => {
    let product = 0n;
    for (let bit = one; bit > 0n; bit >>= 1n) {
      if (left & bit) product ^= right;
      right = timesX(right, polynomial);
    }
    return product;
  };
  const powers = new Map([[0, one]]);
  const powerOfX = (exponent: number): bigint => {
    let power = powers.get(exponent);
    if (power === undefined) {
      const root = powerOfX(Math.floor(exponent / 2));
      power = multiply(root, exponent % 2 === 0 ? root : timesX(root, polynomial));
      powers.set(exponent, power);
    }
    return power;
  };
  let crc = 0n;
  for (const { size, checksum } of parts)
    crc = multiply(crc, powerOfX(8 * size)) ^ BigInt(`0x${Buffer.from(checksum, 'base64').toString('hex')}`);
  return Buffer.from(crc.toString(16).padStart(2 * bytes, '0'), 'hex');
}

function runningCrc(next: (bytes: Uint8Array, before: number) => number): RunningChecksum {
  let crc = 0;
  return {
    update: (bytes) => {
      if (bytes.length > 0) crc = next(bytes, crc);
    },
    digest: () => Buffer.from(crc.toString(16).padStart(8, '0'), 'hex'),
  };
}
