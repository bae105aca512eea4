/**
 * All znodes in memory. Numbers of a znode lie in large typed arrays, so a million znodes are no work for the garbage
 * collector. Each znode has a slot, which is free again after its deletion. Knows nothing of rules: see tree-edits.ts.
 */

import { assert } from '@synod/consensus';
import { TextMap } from '../state/text-map.ts';
import { DataCells } from './data-cells.ts';
import { type Acl, NO_SESSION, OPEN_ACL, type ZkSessionId, type ZnodeStat, type ZnodeView } from './znode.ts';

/** A znode's place in the table. */
export type Slot = number;

/** As a slot: none. */
export const NOWHERE: Slot = -1;

const SLOT_BITS = 10;
const SLOTS_A_BLOCK = 1 << SLOT_BITS;
const SLOT_MASK = SLOTS_A_BLOCK - 1;

/** Fields of 64 bits. */
export const WIDE = { number: 0, czxid: 1, mzxid: 2, pzxid: 3, ctimeMs: 4, mtimeMs: 5 } as const;
const WIDE_COUNT = 6;
type WideField = (typeof WIDE)[keyof typeof WIDE];

/** Fields of 32 bits, signed, which wrap as they do for clients. */
export const NARROW = {
  version: 0,
  aversion: 1,
  /** Children ever created. The next sequential name gets this number. */
  creations: 2,
  childCount: 3,
  /** -1 for null data. */
  dataLength: 4,
  dataCell: 5,
  parent: 6,
  /** The children of a znode are a list in both directions. */
  firstChild: 7,
  nextSibling: 8,
  previousSibling: 9,
  lifetime: 10,
  /** 0 unless an import wrote it: see tree-imports.ts. */
  importMark: 11,
} as const;
const NARROW_COUNT = 12;
type NarrowField = (typeof NARROW)[keyof typeof NARROW];

const SHARED_ACLS_MAX = 1_000;

export const LIFETIME = { persistent: 0, ephemeral: 1, container: 2, ttl: 3 } as const;

interface Block {
  readonly wide: Float64Array;
  readonly narrow: Int32Array;
  readonly paths: string[];
  readonly acls: Acl[];
}

export class ZnodeTable {
  private blocks: Block[] = [];
  private slots = new PathIndex();
  private free: Slot[] = [];
  /** Slots that were ever used. */
  private used = 0;
  private cells = new DataCells();
  /** The sessions of ephemeral znodes. */
  owners = new Map<Slot, ZkSessionId>();
  /** The ephemeral znodes of each session that has any. */
  ephemerals = new Map<ZkSessionId, Set<Slot>>();
  containers = new Set<Slot>();
  /** By znode, its TTL in milliseconds. */
  ttls = new Map<Slot, number>();
  /** Bytes of all paths and data. */
  bytes = 0;
  /** Lists used lately, by their content, so that znodes with equal lists share one. */
  private readonly sharedAcls = new TextMap<string, Acl>();

  /** Takes the znodes of another table, which must not be used again. */
  replaceBy(other: ZnodeTable): void {
    Object.assign(this, other);
  }

  get count(): number {
    return this.slots.size;
  }

  wide(slot: Slot, field: WideField): number {
    return this.blocks[slot >>> SLOT_BITS]!.wide[(slot & SLOT_MASK) * WIDE_COUNT + field]!;
  }

  setWide(slot: Slot, field: WideField, value: number): void {
    this.blocks[slot >>> SLOT_BITS]!.wide[(slot & SLOT_MASK) * WIDE_COUNT + field] = value;
  }

  narrow(slot: Slot, field: NarrowField): number {
    return this.blocks[slot >>> SLOT_BITS]!.narrow[(slot & SLOT_MASK) * NARROW_COUNT + field]!;
  }

  setNarrow(slot: Slot, field: NarrowField, value: number): void {
    this.blocks[slot >>> SLOT_BITS]!.narrow[(slot & SLOT_MASK) * NARROW_COUNT + field] = value;
  }

  path(slot: Slot): string {
    return this.blocks[slot >>> SLOT_BITS]!.paths[slot & SLOT_MASK]!;
  }

  acl(slot: Slot): Acl {
    return this.blocks[slot >>> SLOT_BITS]!.acls[slot & SLOT_MASK]!;
  }

  setAcl(slot: Slot, acl: Acl): void {
    this.blocks[slot >>> SLOT_BITS]!.acls[slot & SLOT_MASK] = this.shared(acl);
  }

  /** Call it before `link`. `of`: the session of an ephemeral znode, or the TTL in milliseconds. */
  setLifetime(slot: Slot, lifetime: number, of: ZkSessionId | number | undefined): void {
    this.setNarrow(slot, NARROW.lifetime, lifetime);
    if (lifetime === LIFETIME.ephemeral) this.owners.set(slot, of as ZkSessionId);
    else if (lifetime === LIFETIME.ttl) this.ttls.set(slot, of as number);
    else if (lifetime === LIFETIME.container) this.containers.add(slot);
  }

  /** Undefined: there is no such znode. */
  find(path: string): Slot | undefined {
    return this.slots.get(path);
  }

  /** Takes a free slot for a znode, all numbers 0 and the data null. It is not found until `link`. */
  take(path: string, acl: Acl): Slot {
    const slot = this.free.pop() ?? this.used++;
    const at = slot & SLOT_MASK;
    if (slot >>> SLOT_BITS === this.blocks.length) this.blocks.push(newBlock());
    const block = this.blocks[slot >>> SLOT_BITS]!;
    block.wide.fill(0, at * WIDE_COUNT, (at + 1) * WIDE_COUNT);
    block.narrow.fill(0, at * NARROW_COUNT, (at + 1) * NARROW_COUNT);
    block.paths[at] = path;
    block.acls[at] = this.shared(acl);
    this.bytes += path.length;
    this.setNarrow(slot, NARROW.dataLength, -1);
    this.setNarrow(slot, NARROW.firstChild, NOWHERE);
    return slot;
  }

  /** Puts a znode below its parent. The root's parent is NOWHERE. */
  link(slot: Slot, parent: Slot): void {
    this.slots.add(this.path(slot), slot);
    const owner = this.owners.get(slot);
    if (owner !== undefined) this.addEphemeral(owner, slot);
    this.setNarrow(slot, NARROW.parent, parent);
    this.setNarrow(slot, NARROW.previousSibling, NOWHERE);
    if (parent === NOWHERE) {
      this.setNarrow(slot, NARROW.nextSibling, NOWHERE);
      return;
    }
    const next = this.narrow(parent, NARROW.firstChild);
    this.setNarrow(slot, NARROW.nextSibling, next);
    if (next !== NOWHERE) this.setNarrow(next, NARROW.previousSibling, slot);
    this.setNarrow(parent, NARROW.firstChild, slot);
    this.setNarrow(parent, NARROW.childCount, this.narrow(parent, NARROW.childCount) + 1);
  }

  /** Takes a znode out of the tree. Its slot keeps everything else until `release`. */
  unlink(slot: Slot): void {
    this.slots.remove(this.path(slot));
    const owner = this.owners.get(slot);
    if (owner !== undefined) this.removeEphemeral(owner, slot);
    const parent = this.narrow(slot, NARROW.parent);
    const previous = this.narrow(slot, NARROW.previousSibling);
    const next = this.narrow(slot, NARROW.nextSibling);
    if (previous === NOWHERE) this.setNarrow(parent, NARROW.firstChild, next);
    else this.setNarrow(previous, NARROW.nextSibling, next);
    if (next !== NOWHERE) this.setNarrow(next, NARROW.previousSibling, previous);
    this.setNarrow(parent, NARROW.childCount, this.narrow(parent, NARROW.childCount) - 1);
  }

  /** Gives a slot back that is not linked. */
  release(slot: Slot): void {
    this.freeData(this.narrow(slot, NARROW.dataCell), this.narrow(slot, NARROW.dataLength));
    const block = this.blocks[slot >>> SLOT_BITS]!;
    this.bytes -= block.paths[slot & SLOT_MASK]!.length;
    block.paths[slot & SLOT_MASK] = '';
    block.acls[slot & SLOT_MASK] = OPEN_ACL;
    const lifetime = this.narrow(slot, NARROW.lifetime);
    if (lifetime === LIFETIME.ephemeral) this.owners.delete(slot);
    else if (lifetime === LIFETIME.ttl) this.ttls.delete(slot);
    else if (lifetime === LIFETIME.container) this.containers.delete(slot);
    this.free.push(slot);
  }

  data(slot: Slot): Uint8Array | null {
    const length = this.narrow(slot, NARROW.dataLength);
    return length < 0 ? null : this.cells.read(this.narrow(slot, NARROW.dataCell), length);
  }

  /** Stores a copy of the data. The caller frees the cell of the data before. */
  setData(slot: Slot, data: Uint8Array | null): void {
    this.setNarrow(slot, NARROW.dataLength, data === null ? -1 : data.length);
    this.setNarrow(slot, NARROW.dataCell, data === null ? 0 : this.cells.add(data));
    this.bytes += data?.length ?? 0;
  }

  freeData(cell: number, length: number): void {
    if (length <= 0) return;
    this.cells.remove(cell, length);
    this.bytes -= length;
  }

  childPaths(slot: Slot): string[] {
    const paths: string[] = [];
    for (
      let at = this.narrow(slot, NARROW.firstChild);
      at !== NOWHERE;
      at = this.narrow(at, NARROW.nextSibling)
    )
      paths.push(this.path(at));
    return paths;
  }

  /** All znodes below one, parents before their children. */
  *descendants(top: Slot): Generator<Slot, void> {
    let slot = this.narrow(top, NARROW.firstChild);
    while (slot !== NOWHERE) {
      yield slot;
      let next = this.narrow(slot, NARROW.firstChild);
      while (next === NOWHERE && slot !== top) {
        next = this.narrow(slot, NARROW.nextSibling);
        slot = this.narrow(slot, NARROW.parent);
      }
      slot = next;
    }
  }

  private addEphemeral(owner: ZkSessionId, slot: Slot): void {
    const slots = this.ephemerals.get(owner);
    if (slots === undefined) this.ephemerals.set(owner, new Set([slot]));
    else slots.add(slot);
  }

  private removeEphemeral(owner: ZkSessionId, slot: Slot): void {
    const slots = this.ephemerals.get(owner);
    slots?.delete(slot);
    if (slots?.size === 0) this.ephemerals.delete(owner);
  }

  private shared(acl: Acl): Acl {
    if (acl === OPEN_ACL) return acl;
    const content = JSON.stringify(acl.map(({ permissions, scheme, id }) => [permissions, scheme, id]));
    const known = this.sharedAcls.get(content);
    if (known !== undefined) return known;
    if (this.sharedAcls.size >= SHARED_ACLS_MAX) this.sharedAcls.clear();
    this.sharedAcls.set(content, acl);
    return acl;
  }

  view(slot: Slot): ZnodeView {
    return new LiveZnode(this, slot);
  }

  /** A copy of the stat that later changes do not touch. */
  stat(slot: Slot): ZnodeStat {
    const { czxid, mzxid, pzxid, ctimeMs, mtimeMs, version, cversion, aversion } = this.view(slot);
    const { ephemeralOwner, dataLength, childCount } = this.view(slot);
    return {
      czxid,
      mzxid,
      pzxid,
      ctimeMs,
      mtimeMs,
      version,
      cversion,
      aversion,
      ephemeralOwner,
      dataLength,
      childCount,
    };
  }
}

function newBlock(): Block {
  return {
    wide: new Float64Array(SLOTS_A_BLOCK * WIDE_COUNT),
    narrow: new Int32Array(SLOTS_A_BLOCK * NARROW_COUNT),
    paths: new Array<string>(SLOTS_A_BLOCK).fill(''),
    acls: new Array<Acl>(SLOTS_A_BLOCK).fill(OPEN_ACL),
  };
}

/** Reads the table at the moment of each access. */
class LiveZnode implements ZnodeView {
  private readonly table: ZnodeTable;
  private readonly slot: Slot;

  constructor(table: ZnodeTable, slot: Slot) {
    this.table = table;
    this.slot = slot;
  }

  get czxid(): number {
    return this.table.wide(this.slot, WIDE.czxid);
  }

  get mzxid(): number {
    return this.table.wide(this.slot, WIDE.mzxid);
  }

  get pzxid(): number {
    return this.table.wide(this.slot, WIDE.pzxid);
  }

  get ctimeMs(): number {
    return this.table.wide(this.slot, WIDE.ctimeMs);
  }

  get mtimeMs(): number {
    return this.table.wide(this.slot, WIDE.mtimeMs);
  }

  get version(): number {
    return this.table.narrow(this.slot, NARROW.version);
  }

  /** Every deletion leaves one child less than creations, so this counts both. */
  get cversion(): number {
    return (2 * this.table.narrow(this.slot, NARROW.creations) - this.childCount) | 0;
  }

  get aversion(): number {
    return this.table.narrow(this.slot, NARROW.aversion);
  }

  get ephemeralOwner(): ZkSessionId {
    if (this.table.narrow(this.slot, NARROW.lifetime) !== LIFETIME.ephemeral) return NO_SESSION;
    const owner = this.table.owners.get(this.slot);
    assert(owner !== undefined, 'an ephemeral znode has a session');
    return owner;
  }

  get dataLength(): number {
    return Math.max(0, this.table.narrow(this.slot, NARROW.dataLength));
  }

  get childCount(): number {
    return this.table.narrow(this.slot, NARROW.childCount);
  }

  get data(): Uint8Array | null {
    return this.table.data(this.slot);
  }

  get acl(): Acl {
    return this.table.acl(this.slot);
  }
}

const PARTS = 256;

/**
 * Finds znodes by path. A single Map would stop the member for a quarter of a second when it grows past a million paths, so there
 * are many small ones.
 */
export class PathIndex {
  /** By a hash of the path. Undefined until needed. */
  private readonly parts: (TextMap<string, number> | undefined)[] = [];
  size = 0;

  get(path: string): number | undefined {
    return this.parts[partOf(path)]?.get(path);
  }

  /** The path must not be there yet. */
  add(path: string, slot: number): void {
    const part = partOf(path);
    const map = this.parts[part];
    if (map === undefined) this.parts[part] = new TextMap<string, number>().set(path, slot);
    else map.set(path, slot);
    this.size++;
  }

  /** The path must be there. */
  remove(path: string): void {
    this.parts[partOf(path)]!.delete(path);
    this.size--;
  }
}

function partOf(path: string): number {
  let hash = 0;
  for (let at = 0; at < path.length; at++) hash = (Math.imul(hash, 31) + path.charCodeAt(at)) | 0;
  return (hash ^ (hash >>> 16)) & (PARTS - 1);
}
