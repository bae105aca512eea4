/**
 * One loop in WebAssembly, which has the 128-bit XOR that JavaScript lacks. It is assembled here, so the package needs no compiler.
 *
 *     do {
 *       word = memory[at]
 *       for (distance of distances) memory[at + distance] ^= word
 *     } while ((at += 16) < end)
 */

export const FOLD_WORD_BYTES = 16;

export interface FoldLoop {
  /** 64 KiB. */
  readonly memory: Buffer;
  fold(end: number): void;
}

/** Node's types leave it out. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (
    module: object,
  ) => { exports: { memory: { buffer: ArrayBuffer }; fold: FoldLoop['fold'] } };
};

/** The numbers of the binary format: WebAssembly Core Specification 2.0, chapter 5. */
const MAGIC_AND_VERSION = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
const SECTION = { type: 1, function: 3, memory: 5, export: 7, code: 10 };
const TYPE = { none: 0x40, function: 0x60, v128: 0x7b, i32: 0x7f };
const EXACTLY_ONE_PAGE = [0x01, 1, 1];
const EXPORTED = { function: 0, memory: 2 };
const OP = {
  loop: 0x03,
  end: 0x0b,
  branchIf: 0x0d,
  get: 0x20,
  set: 0x21,
  tee: 0x22,
  constant: 0x41,
  below: 0x49,
  add: 0x6a,
};
const XOR = [0xfd, 0x51];
const load = (offset: number): number[] => [0xfd, 0x00, Math.log2(FOLD_WORD_BYTES), ...varint(offset)];
const store = (offset: number): number[] => [0xfd, 0x0b, Math.log2(FOLD_WORD_BYTES), ...varint(offset)];

/** The parameter and the variables. */
const [END, AT, WORD] = [0, 1, 2];

/** Undefined if this process cannot run it: under `--jitless` or `ulimit -v`, or on a processor without SIMD. */
export function compileFoldLoop(distances: readonly number[]): FoldLoop | undefined {
  const code = [
    list([1, TYPE.i32], [1, TYPE.v128]),
    [OP.loop, TYPE.none],
    [OP.get, AT, ...load(0), OP.set, WORD],
    ...distances.map((far) => [OP.get, AT, OP.get, AT, ...load(far), OP.get, WORD, ...XOR, ...store(far)]),
    [OP.get, AT, OP.constant, FOLD_WORD_BYTES, OP.add, OP.tee, AT],
    [OP.get, END, OP.below, OP.branchIf, 0],
    [OP.end, OP.end],
  ];
  const binary = [
    MAGIC_AND_VERSION,
    section(SECTION.type, [TYPE.function, ...list([TYPE.i32]), ...list()]),
    section(SECTION.function, [0]),
    section(SECTION.memory, EXACTLY_ONE_PAGE),
    section(SECTION.export, exported('fold', EXPORTED.function), exported('memory', EXPORTED.memory)),
    section(SECTION.code, sized(code.flat())),
  ];
  try {
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(Uint8Array.from(binary.flat())));
    return { memory: Buffer.from(exports.memory.buffer), fold: exports.fold };
  } catch {
    return undefined;
  }
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}

function sized(bytes: readonly number[]): number[] {
  return [...varint(bytes.length), ...bytes];
}

function list(...items: readonly number[][]): number[] {
  return [items.length, ...items.flat()];
}

function section(id: number, ...items: readonly number[][]): number[] {
  return [id, ...sized(list(...items))];
}

function exported(name: string, kind: number): number[] {
  return [...sized([...Buffer.from(name)]), kind, 0];
}
