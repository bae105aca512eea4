/** Makes inputs from a target's samples, and from earlier inputs that the parser accepted. */
import { seededRandom } from '@synod/consensus/test/harness/seeded-random.ts';
import type { FuzzTarget } from './fuzz-target.ts';

/** Long enough to overflow the stack of a recursive parser, and to make a quadratic one take seconds. */
const STRETCHED_BYTES = 64 * 1024;
const STRETCHED_ONE_IN = 2_000;
const KEPT_INPUTS_MAX = 512;
const KEPT_BYTES_MAX = 512;

/** The edges of fixed-size integers and varints (2^32, 2^53 - 1, 2^64 - 1), a byte order mark, and half of a surrogate pair. */
const EDGE_BYTES = [
  ...'00 01 7f 80 ff ffff 00000000 7fffffff 80000000 ffffffff'.split(' '),
  ...'8080808010 ffffffffffffff0f ffffffffffffffffff01 efbbbf eda080'.split(' '),
].map((hex) => Buffer.from(hex, 'hex'));
const EDGE_WORDS = [
  ...'0 -1 9999 4294967296 9007199254740993 18446744073709551616 1e999 null'.split(' '),
  ...'__proto__ constructor valueOf % %ff \\ " \0 \n \ufeff İ 🐘'.split(' '),
];
const TOKEN = /\w+|./gsu;

export class Mutator {
  private readonly random: () => number;
  private readonly samples: readonly Buffer[];
  /** Undefined: the format is binary. */
  private readonly words: readonly string[] | undefined;
  private readonly kept: Buffer[];

  constructor({ samples, words = [] }: FuzzTarget, seed: number) {
    this.random = seededRandom(seed);
    this.samples = samples.map((sample) => Buffer.from(sample));
    this.kept = [...this.samples];
    if (typeof samples[0] === 'string')
      this.words = [...new Set(samples.join(' ').match(TOKEN)), ...words, ...EDGE_WORDS];
  }

  next(): Buffer {
    let input = this.pick(this.below(2) === 0 ? this.samples : this.kept);
    do input = this.mutate(input);
    while (this.below(3) === 0);
    return this.below(STRETCHED_ONE_IN) === 0 ? this.stretch(input) : input;
  }

  /** Later inputs may start from this one, so mutations add up without leaving the format. */
  keep(input: Buffer): void {
    if (input.length > KEPT_BYTES_MAX) return;
    this.kept[this.kept.length < KEPT_INPUTS_MAX ? this.kept.length : this.below(KEPT_INPUTS_MAX)] = input;
  }

  private mutate(input: Buffer): Buffer {
    if (this.below(3) === 0) return this.mutateBytes(input);
    return this.words === undefined ? this.mutateField(input) : this.mutateTokens(input, this.words);
  }

  private mutateTokens(input: Buffer, words: readonly string[]): Buffer {
    const tokens: string[] = input.toString().match(TOKEN) ?? [];
    tokens.splice(this.below(tokens.length + 1), this.below(2), this.below(6) === 0 ? '' : this.pick(words));
    return Buffer.from(tokens.join(''));
  }

  /** Takes a byte for the length of what follows it, mutates that content, and corrects the length. Fields may nest. */
  private mutateField(input: Buffer): Buffer {
    const from = this.below(input.length);
    const at = input.findIndex(
      (length, place) => place >= from && length > 0 && place + length < input.length,
    );
    if (at < 0) return this.mutateBytes(input);
    const end = at + 1 + input[at]!;
    const content = this.mutate(input.subarray(at + 1, end));
    return Buffer.concat([input.subarray(0, at), Buffer.of(content.length), content, input.subarray(end)]);
  }

  private mutateBytes(input: Buffer): Buffer {
    const at = this.below(input.length + 1);
    const replace = (count: number, ...parts: Buffer[]): Buffer =>
      Buffer.concat([input.subarray(0, at), ...parts, input.subarray(at + count)]);
    const edge = this.pick(EDGE_BYTES);
    switch (this.below(8)) {
      case 0:
        return replace(1, Buffer.of((input[at] ?? 0) ^ (1 << this.below(8))));
      case 1:
        return replace(1, Buffer.of(this.below(2) === 0 ? this.below(16) : this.below(256)));
      case 2:
        return replace(edge.length, edge);
      case 3:
        return replace(1, edge);
      case 4:
        return replace(this.below(4) === 0 ? input.length : 1 + this.below(8));
      case 5:
        return replace(0, input.subarray(at, at + 1 + this.below(32)));
      case 6:
        return Buffer.concat([input, this.pick(this.kept)]);
      default: {
        const other = this.pick(this.kept);
        const from = this.below(other.length);
        return replace(this.below(8), other.subarray(from, from + 1 + this.below(32)));
      }
    }
  }

  /** Repeats a short part thousands of times. */
  private stretch(input: Buffer): Buffer {
    const at = this.below(input.length);
    const part = input.subarray(at, at + (this.below(2) === 0 ? 1 : 2 + this.below(12)));
    if (part.length === 0) return input;
    const repeated = Buffer.alloc(STRETCHED_BYTES - (STRETCHED_BYTES % part.length), part);
    return Buffer.concat([input.subarray(0, at), repeated, input.subarray(at)]);
  }

  private below(limit: number): number {
    return Math.floor(this.random() * limit);
  }

  private pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!;
  }
}
