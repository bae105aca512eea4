/**
 * The data of znodes, packed into large blocks. A byte array of its own would take 200 bytes for a value of 100, and the
 * garbage collector would visit each of them.
 */
import { assert } from '@synod/consensus';

const CELL_STEP_BYTES = 16;
/** Longer data has an array of its own. */
const CELL_BYTES_MAX = 1024;
const BLOCK_BYTES = 32 * 1024;

const EMPTY = new Uint8Array(0);

interface Block {
  readonly bytes: Uint8Array;
  usedCells: number;
}

/** Cells of one size. */
class CellsOfOneSize {
  private readonly cellBytes: number;
  private readonly cellsABlock: number;
  /** A block is dropped while none of its cells is in use. */
  private blocks: (Block | undefined)[] = [];
  /** The last dropped block stays, or a cell that comes and goes would make a new block each time. */
  private spare: Block | undefined;
  private free: number[] = [];
  /** Cells that were ever used, from 0 on. */
  private used = 0;

  constructor(cellBytes: number) {
    this.cellBytes = cellBytes;
    this.cellsABlock = Math.floor(BLOCK_BYTES / cellBytes);
  }

  add(bytes: Uint8Array): number {
    const cell = this.free.pop() ?? this.used++;
    const at = Math.floor(cell / this.cellsABlock);
    const block = this.blocks[at] ?? this.spare ?? { bytes: new Uint8Array(BLOCK_BYTES), usedCells: 0 };
    if (block === this.spare) this.spare = undefined;
    block.bytes.set(bytes, (cell % this.cellsABlock) * this.cellBytes);
    block.usedCells++;
    this.blocks[at] = block;
    return cell;
  }

  read(cell: number, length: number): Uint8Array {
    const start = (cell % this.cellsABlock) * this.cellBytes;
    return this.blocks[Math.floor(cell / this.cellsABlock)]!.bytes.subarray(start, start + length);
  }

  remove(cell: number): void {
    const at = Math.floor(cell / this.cellsABlock);
    if (--this.blocks[at]!.usedCells === 0) {
      this.spare = this.blocks[at];
      this.blocks[at] = undefined;
    }
    this.free.push(cell);
    if (this.free.length < this.used) return;
    this.blocks = [];
    this.free = [];
    this.used = 0;
  }
}

export class DataCells {
  /** By size in steps. */
  private readonly sizes: CellsOfOneSize[] = [];
  private readonly long: (Uint8Array | undefined)[] = [];
  private readonly freeLong: number[] = [];

  /** Stores a copy. @returns the cell, which together with the length finds the bytes again */
  add(bytes: Uint8Array): number {
    const { length } = bytes;
    if (length === 0) return 0;
    if (length <= CELL_BYTES_MAX) return this.ofSize(length).add(bytes);
    const cell = this.freeLong.pop() ?? this.long.length;
    // `slice` of Node's Buffer does not copy.
    this.long[cell] = new Uint8Array(bytes);
    return cell;
  }

  /** A view that is valid until the cell is removed. */
  read(cell: number, length: number): Uint8Array {
    if (length === 0) return EMPTY;
    if (length <= CELL_BYTES_MAX) return this.ofSize(length).read(cell, length);
    const bytes = this.long[cell];
    assert(bytes !== undefined, 'data is read from a cell in use');
    return bytes;
  }

  remove(cell: number, length: number): void {
    if (length === 0) return;
    if (length <= CELL_BYTES_MAX) {
      this.ofSize(length).remove(cell);
      return;
    }
    this.long[cell] = undefined;
    this.freeLong.push(cell);
  }

  private ofSize(length: number): CellsOfOneSize {
    const steps = Math.ceil(length / CELL_STEP_BYTES);
    let cells = this.sizes[steps];
    if (cells === undefined) {
      cells = new CellsOfOneSize(steps * CELL_STEP_BYTES);
      this.sizes[steps] = cells;
    }
    return cells;
  }
}
