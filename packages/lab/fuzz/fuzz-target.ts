/** What the fuzzer needs to know about a parser, and the checks that several parsers share. */
import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import { seededRandom } from '@synod/consensus/test/harness/seeded-random.ts';

type ErrorClass = new (...parameters: never[]) => Error;

export interface FuzzTarget {
  /** Valid inputs. Texts are mutated by token, bytes by field. */
  readonly samples: readonly string[] | readonly Uint8Array[];
  /** Tokens of the language that the samples lack. */
  readonly words?: readonly string[];
  /** The error that the parser declares. Every other one is a finding. */
  readonly refusal?: ErrorClass;
  /** A slow target gets a tenth of the inputs of the others. */
  readonly isSlow?: boolean;
  /** Parses the input and asserts what must hold. Returns false or undefined if the parser refused it. */
  readonly check: (input: Buffer) => unknown;
}

export type FuzzTargets = Readonly<Record<string, FuzzTarget>>;

/** Undefined: the parser threw its declared error. */
export function unlessRefused<Value>(refusal: ErrorClass, parse: () => Value): Value | undefined {
  try {
    return parse();
  } catch (error) {
    if (error instanceof refusal) return undefined;
    throw error;
  }
}

/** Asserts that a decoded value survives encoding. Its bytes may differ, because decoders accept padded numbers. */
export function roundTrip<Value>(
  decode: (bytes: Buffer) => Value,
  encode: (value: Value) => Uint8Array,
): FuzzTarget['check'] {
  return (input) => {
    const value = decode(input);
    const encoded = Buffer.from(encode(value));
    if (!encoded.equals(input)) assert.doesNotThrow(() => assert.deepEqual(decode(encoded), value));
    return true;
  };
}

/** Asserts that the input gives the same result whole and in pieces. The cuts depend only on the input, so that they replay. */
export function sameInPieces<Result>(input: Buffer, read: (pieces: readonly Buffer[]) => Result): Result {
  const random = seededRandom(crc32(input));
  const pieces: Buffer[] = [];
  for (let at = 0; at < input.length; at += pieces.at(-1)!.length)
    pieces.push(input.subarray(at, at + 1 + Math.floor(random() ** 4 * input.length)));
  const whole = read([input]);
  assert.deepEqual(read(pieces), whole);
  return whole;
}

/** Joins small parsers into one target. The first byte of an input chooses the parser. */
export function byFirstByte(parsers: readonly FuzzTarget[]): FuzzTarget {
  assert.ok(parsers.length <= 256);
  return {
    samples: parsers.flatMap(({ samples }, at) =>
      samples.map((sample) => Buffer.concat([Buffer.of(at), Buffer.from(sample)])),
    ),
    check: (input) => parsers[(input[0] ?? 0) % parsers.length]!.check(input.subarray(1)),
  };
}
