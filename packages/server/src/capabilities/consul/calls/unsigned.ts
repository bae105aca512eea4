/** Parses unsigned integers of 64 bits, with the error texts of Go's strconv, which Consul sends. */
import { ConsulError } from './consul-error.ts';

const LIMIT = 2n ** 64n;

/** @throws ConsulError */
export function parseUnsigned(text: string): bigint {
  const problem = !/^\d+$/.test(text)
    ? 'invalid syntax'
    : BigInt(text) >= LIMIT
      ? 'value out of range'
      : undefined;
  if (problem === undefined) return BigInt(text);
  throw new ConsulError(500, `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${problem}`);
}

/** 16 hex digits. */
export function flagsOf(value: bigint | number): string {
  return BigInt(value).toString(16).padStart(16, '0');
}

/** The log holds safe integers only. A larger number counts as one that no revision reaches. */
export function revisionOf(value: bigint | number): number {
  return Math.min(Number(value), Number.MAX_SAFE_INTEGER - 1);
}
