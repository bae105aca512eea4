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
import { ByteReader, ByteWriter, readHexId, writeHexId } from '@synod/consensus';
import type { Backend, Table } from '../backend/backend.ts';
import { writeAcl } from './access-lists.ts';
import type { ZkSessionFacts } from './tree-reading.ts';
import { zkSessionId } from './znode.ts';
import { LIFETIME, NARROW, type Slot, WIDE, type ZnodeTable } from './znode-table.ts';

export const TREE_TABLE: Table = 16;

export const KIND = { counters: 0, znode: 1, children: 2, session: 3 } as const;
export const ROW_VERSION = 1;
/** Flags of a znode's row, above the two bits of its lifetime. */
export const HAS_DATA = 4;
/** From cluster version 4. */
export const HAS_IMPORT_MARK = 8;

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
    this.backend.put(TREE_TABLE, sessionKey(session), encodeSession(session));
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

  /** Drops what was kept back, because the tree was replaced. */
  forgetChanges(): void {
    this.changedParents.clear();
  }

  /** The paths of the znodes that have rows, from a number on. */
  *paths(fromNumber: number): Generator<string> {
    const span = { from: keyOf(KIND.znode, fromNumber), to: keyOf(KIND.children, 0), borrowed: true };
    // The version and the flags come first.
    for (const { value } of this.backend.scan(TREE_TABLE, span))
      yield new ByteReader(value.subarray(2)).latin1();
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

export function numberOf(key: Uint8Array): number {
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

function encodeSession({ password, timeoutMs, attachment }: ZkSessionFacts): Uint8Array {
  const writer = new ByteWriter(48);
  writer.u8(ROW_VERSION);
  writer.latin1(password);
  writer.varint(timeoutMs);
  writer.varint(attachment);
  return writer.finish();
}

/** Leaves the rows of other kinds as they are. */
export function withSessionPassword(key: Uint8Array, value: Uint8Array, password: () => string): Uint8Array {
  if (key[0] !== KIND.session) return value;
  return encodeSession({ ...readSession(key, new ByteReader(value.subarray(1))), password: password() });
}

export function readSession(key: Uint8Array, reader: ByteReader): ZkSessionFacts {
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

export function readCounters(reader: ByteReader): TreeCounters {
  return {
    zxid: reader.varint(),
    lastNumber: reader.varint(),
    lastAttachment: reader.varint(),
    clockEpoch: reader.varint(),
    timeMs: reader.varint(),
  };
}
