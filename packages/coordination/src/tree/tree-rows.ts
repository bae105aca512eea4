/**
 * The tree's table in the store. A znode's row has its path and data. What changes with its children is in a small row of its
 * own, which is written once a commit, so that a busy parent costs nothing.
 *
 * | first byte of the key | then | value |
 * |---|---|---|
 * | 0 | | the tree's own counters |
 * | 1 | znode's number | the znode |
 * | 2 | znode's number | what its children count |
 * | 3 | session's id | the session |
 */
import { ByteReader, ByteWriter, MalformedBytes, readHexId, writeHexId } from '@synod/consensus';
import type { Backend, Table } from '../backend/backend.ts';
import { readAcl, writeAcl } from './access-lists.ts';
import type { ZkSessionFacts } from './tree-reading.ts';
import { OPEN_ACL, zkSessionId } from './znode.ts';
import { parentEnd, ROOT } from './znode-paths.ts';
import { LIFETIME, NARROW, NOWHERE, type Slot, WIDE, type ZnodeTable } from './znode-table.ts';

export const TREE_TABLE: Table = 16;

const KIND = { counters: 0, znode: 1, children: 2, session: 3 } as const;
const ROW_VERSION = 1;
/** Flags of a znode's row, above the two bits of its lifetime. */
const HAS_DATA = 4;
/** From cluster version 4. */
const HAS_IMPORT_MARK = 8;

export interface TreeCounters {
  /** The number of the last change. Monotonic. */
  zxid: number;
  /** The number of the last znode created. Monotonic: a number is never used again, a slot is. */
  lastNumber: number;
  /** The number of the last attachment of any session. Monotonic. */
  lastAttachment: number;
  /** The highest epoch from which a session clock's command was applied. Monotonic. */
  clockEpoch: number;
  /** The wall clock of the last write, by its member. */
  timeMs: number;
}

export const FRESH_COUNTERS: Readonly<TreeCounters> = {
  zxid: 0,
  // The four built-in znodes have the numbers from 0 to 3.
  lastNumber: 3,
  lastAttachment: 0,
  clockEpoch: 0,
  timeMs: 0,
};

export class TreeRows {
  private readonly backend: Pick<Backend, 'scan' | 'put' | 'remove'>;
  private readonly table: ZnodeTable;
  /** Znodes whose children changed since the last `flush`. */
  private readonly changedParents = new Set<Slot>();

  constructor(backend: Pick<Backend, 'scan' | 'put' | 'remove'>, table: ZnodeTable) {
    this.backend = backend;
    this.table = table;
  }

  saveZnode(slot: Slot): void {
    const { table } = this;
    const path = table.path(slot);
    const data = table.data(slot);
    const writer = new ByteWriter(path.length + (data?.length ?? 0) + 64);
    const lifetime = table.narrow(slot, NARROW.lifetime);
    const importMark = table.narrow(slot, NARROW.importMark);
    writer.u8(ROW_VERSION);
    writer.u8(lifetime + (data === null ? 0 : HAS_DATA) + (importMark === 0 ? 0 : HAS_IMPORT_MARK));
    writer.latin1(path);
    writer.varint(table.wide(slot, WIDE.czxid));
    writer.varint(table.wide(slot, WIDE.mzxid));
    writer.varint(table.wide(slot, WIDE.ctimeMs));
    writer.varint(table.wide(slot, WIDE.mtimeMs));
    writer.varint(table.narrow(slot, NARROW.version) >>> 0);
    writer.varint(table.narrow(slot, NARROW.aversion) >>> 0);
    if (lifetime === LIFETIME.ephemeral) writeHexId(writer, table.owners.get(slot)!);
    if (lifetime === LIFETIME.ttl) writer.varint(table.ttls.get(slot)!);
    if (importMark !== 0) writer.varint(importMark >>> 0);
    writeAcl(writer, table.acl(slot));
    if (data !== null) writer.raw(data);
    this.backend.put(TREE_TABLE, this.key(KIND.znode, slot), writer.finish());
  }

  removeZnode(slot: Slot): void {
    this.backend.remove(TREE_TABLE, this.key(KIND.znode, slot));
    this.changedParents.delete(slot);
    if (this.table.narrow(slot, NARROW.creations) !== 0 || this.table.narrow(slot, NARROW.importMark) !== 0)
      this.backend.remove(TREE_TABLE, this.key(KIND.children, slot));
  }

  childrenChanged(slot: Slot): void {
    this.changedParents.add(slot);
  }

  saveSession(session: ZkSessionFacts): void {
    const writer = new ByteWriter(48);
    writer.u8(ROW_VERSION);
    writer.latin1(session.password);
    writer.varint(session.timeoutMs);
    writer.varint(session.attachment);
    this.backend.put(TREE_TABLE, sessionKey(session), writer.finish());
  }

  removeSession(session: Pick<ZkSessionFacts, 'id'>): void {
    this.backend.remove(TREE_TABLE, sessionKey(session));
  }

  /** Writes what was kept back. */
  flush(counters: TreeCounters): void {
    this.backend.put(TREE_TABLE, Uint8Array.of(KIND.counters), encodeCounters(counters));
    for (const slot of this.changedParents) {
      const writer = new ByteWriter(16);
      writer.u8(ROW_VERSION);
      writer.varint(this.table.narrow(slot, NARROW.creations) >>> 0);
      writer.varint(this.table.wide(slot, WIDE.pzxid));
      this.backend.put(TREE_TABLE, this.key(KIND.children, slot), writer.finish());
    }
    this.changedParents.clear();
  }

  /**
   * Adds all znodes to a table that has only `builtIn` ones, whose rows replace them. `session` gets every session.
   * @throws MalformedBytes if a later release wrote a row
   */
  load(builtIn: readonly Slot[], session: (facts: ZkSessionFacts) => void): TreeCounters {
    this.changedParents.clear();
    let counters: TreeCounters = { ...FRESH_COUNTERS };
    // In the order of their numbers. A parent was created before its children.
    const slots = [...builtIn];
    for (const { key, value } of this.backend.scan(TREE_TABLE, { borrowed: true })) {
      const reader = new ByteReader(value);
      const version = reader.u8();
      if (version !== ROW_VERSION) throw new MalformedBytes(`a row of the tree of version ${version}`);
      if (key[0] === KIND.counters) counters = readCounters(reader);
      else if (key[0] === KIND.znode) this.loadZnode(numberOf(key), reader, slots);
      else if (key[0] === KIND.children) this.loadChildren(numberOf(key), reader, slots);
      else if (key[0] === KIND.session) session(readSession(key, reader));
      else throw new MalformedBytes(`a row of the tree of kind ${key[0]}`);
    }
    return counters;
  }

  /** The paths of the znodes that have rows, from a number on. */
  *paths(fromNumber: number): Generator<string> {
    const span = { from: keyOf(KIND.znode, fromNumber), to: keyOf(KIND.children, 0), borrowed: true };
    // The version and the flags come first.
    for (const { value } of this.backend.scan(TREE_TABLE, span))
      yield new ByteReader(value.subarray(2)).latin1();
  }

  private loadZnode(number: number, reader: ByteReader, slots: Slot[]): void {
    const { table } = this;
    const flags = reader.u8();
    const path = reader.latin1();
    // Only a built-in one is there already.
    const builtIn = table.find(path);
    const slot = builtIn ?? table.take(path, OPEN_ACL);
    table.setWide(slot, WIDE.number, number);
    table.setWide(slot, WIDE.czxid, reader.varint());
    table.setWide(slot, WIDE.pzxid, table.wide(slot, WIDE.czxid));
    table.setWide(slot, WIDE.mzxid, reader.varint());
    table.setWide(slot, WIDE.ctimeMs, reader.varint());
    table.setWide(slot, WIDE.mtimeMs, reader.varint());
    table.setNarrow(slot, NARROW.version, reader.varint());
    table.setNarrow(slot, NARROW.aversion, reader.varint());
    const lifetime = flags & 3;
    if (lifetime === LIFETIME.ephemeral) table.setLifetime(slot, lifetime, zkSessionId(readHexId(reader)));
    else table.setLifetime(slot, lifetime, lifetime === LIFETIME.ttl ? reader.varint() : undefined);
    if ((flags & HAS_IMPORT_MARK) !== 0) table.setNarrow(slot, NARROW.importMark, reader.varint());
    table.setAcl(slot, readAcl(reader));
    table.setData(slot, (flags & HAS_DATA) === 0 ? null : reader.raw(reader.remaining));
    if (builtIn !== undefined) return;
    const parent = table.find(path.slice(0, parentEnd(path)) || ROOT);
    if (parent === undefined) throw new MalformedBytes(`the znode ${path} has no parent`);
    table.link(slot, parent);
    slots.push(slot);
  }

  private loadChildren(number: number, reader: ByteReader, slots: readonly Slot[]): void {
    const slot = this.withNumber(number, slots);
    if (slot === NOWHERE) throw new MalformedBytes(`children of the missing znode ${number}`);
    this.table.setNarrow(slot, NARROW.creations, reader.varint());
    this.table.setWide(slot, WIDE.pzxid, reader.varint());
  }

  /** `slots` are in the order of their znodes' numbers. */
  private withNumber(number: number, slots: readonly Slot[]): Slot {
    let low = 0;
    let high = slots.length - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const slot = slots[middle]!;
      const found = this.table.wide(slot, WIDE.number);
      if (found === number) return slot;
      if (found < number) low = middle + 1;
      else high = middle - 1;
    }
    return NOWHERE;
  }

  private key(kind: number, slot: Slot): Uint8Array {
    return keyOf(kind, this.table.wide(slot, WIDE.number));
  }
}

function keyOf(kind: number, number: number): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = kind;
  let rest = number;
  for (let at = 8; rest > 0; at--) {
    key[at] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return key;
}

/** As many changes as a cluster may make after a backup and before a new cluster starts from it. */
const ZXIDS_A_CLUSTER = 2 ** 32;

/**
 * In a cluster that starts from a backup, epochs begin anew. Clients may have seen changes after the backup, and refuse members that
 * know only earlier ones, so the numbers of changes go on far above.
 */
export function treeRowOfNewCluster(key: Uint8Array, value: Uint8Array): Uint8Array {
  if (key[0] !== KIND.counters) return value;
  const reader = new ByteReader(value);
  reader.u8();
  const counters = readCounters(reader);
  const zxid = (Math.floor(counters.zxid / ZXIDS_A_CLUSTER) + 1) * ZXIDS_A_CLUSTER;
  return encodeCounters({ ...counters, zxid, clockEpoch: 0 });
}

function numberOf(key: Uint8Array): number {
  let number = 0;
  for (let at = 1; at < key.length; at++) number = number * 256 + key[at]!;
  return number;
}

function sessionKey({ id }: Pick<ZkSessionFacts, 'id'>): Uint8Array {
  const writer = new ByteWriter(9);
  writer.u8(KIND.session);
  writeHexId(writer, id);
  return writer.finish();
}

function readSession(key: Uint8Array, reader: ByteReader): ZkSessionFacts {
  const id = zkSessionId(readHexId(new ByteReader(key.subarray(1))));
  return {
    id,
    password: reader.latin1(),
    timeoutMs: reader.varint(),
    attachment: reader.varint(),
  };
}

function encodeCounters(counters: TreeCounters): Uint8Array {
  const writer = new ByteWriter(32);
  writer.u8(ROW_VERSION);
  writer.varint(counters.zxid);
  writer.varint(counters.lastNumber);
  writer.varint(counters.lastAttachment);
  writer.varint(counters.clockEpoch);
  writer.varint(counters.timeMs);
  return writer.finish();
}

function readCounters(reader: ByteReader): TreeCounters {
  return {
    zxid: reader.varint(),
    lastNumber: reader.varint(),
    lastAttachment: reader.varint(),
    clockEpoch: reader.varint(),
    timeMs: reader.varint(),
  };
}
