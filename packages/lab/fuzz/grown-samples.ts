/** Finds valid inputs of a binary decoder by trial, so that a new command or field is fuzzed without a new sample. */
import { seededRandom } from '@synod/consensus/test/harness/seeded-random.ts';
import { type FuzzTarget, roundTrip } from './fuzz-target.ts';

const SAMPLES = 4;
const STEPS_MAX = 20_000;
/** How ByteReader says that the input ends too soon. */
const TOO_SHORT = /bytes expected|too few bytes/;

/** A target for a codec that reads with ByteReader. Its samples begin with `prefix`. */
export function codecTarget<Value>(
  decode: (bytes: Uint8Array) => Value,
  encode: (value: Value) => Uint8Array,
  prefix: readonly number[] = [],
): FuzzTarget {
  return { samples: grownSamples(decode, prefix), check: roundTrip(decode, encode) };
}

/** Appends a small byte while the decoder wants more, and takes a few back when it refuses. */
export function grownSamples(
  decode: (bytes: Uint8Array) => unknown,
  prefix: readonly number[] = [],
): Buffer[] {
  const random = seededRandom(1);
  const samples: Buffer[] = [];
  const bytes = [...prefix];
  for (let step = 0; samples.length < SAMPLES; step++) {
    try {
      decode(Buffer.from(bytes));
      samples.push(Buffer.from(bytes));
      bytes.length = prefix.length;
    } catch (cause) {
      if (step >= STEPS_MAX)
        throw new Error(`found no input for ${decode.name} after [${prefix}]`, { cause });
      if (bytes.length === prefix.length || TOO_SHORT.test(String(cause)))
        bytes.push(Math.floor(random() ** 2 * 5));
      else bytes.length = Math.max(prefix.length, bytes.length - Math.floor(1 / random()));
    }
  }
  return samples;
}
