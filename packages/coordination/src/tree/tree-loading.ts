/** Builds a tree from the rows that tree-rows.ts writes. */
import { ByteReader, MalformedBytes, readHexId } from '@synod/consensus';
import type { BackendReader, Row } from '../backend/backend.ts';
import { eachRow, type LoadSteps } from '../state/load-steps.ts';
import { readAcl } from './access-lists.ts';
import { QUOTAS } from './quotas.ts';
import type { ZkSessionFacts } from './tree-reading.ts';
import {
  FRESH_COUNTERS,
  HAS_DATA,
  HAS_IMPORT_MARK,
  KIND,
  numberOf,
  ROW_VERSION,
  readCounters,
  readSession,
  TREE_TABLE,
  type TreeCounters,
} from './tree-rows.ts';
import { CONFIG, SYSTEM } from './tree-verdicts.ts';
import { type Acl, OPEN_ACL, PERMISSION, type ZkSessionId, zkSessionId } from './znode.ts';
import { parentEnd, ROOT } from './znode-paths.ts';
import { LIFETIME, NARROW, NOWHERE, type Slot, WIDE, ZnodeTable } from './znode-table.ts';

/** The znodes of a fresh tree, by their numbers and slots. They have no rows until they change. */
const BUILT_IN = [ROOT, SYSTEM, CONFIG, QUOTAS];
const READ_ONLY: Acl = [{ permissions: PERMISSION.read, scheme: 'world', id: 'anyone' }];
const NO_DATA = new Uint8Array(0);

/** @throws MalformedBytes if a later release wrote a row */
export function* readTree(rows: BackendReader): LoadSteps<LoadedTree> {
  const tree = new LoadedTree();
  yield* eachRow(rows, TREE_TABLE, (row) => tree.add(row));
  return tree;
}

/** Rows come in the order of their znodes' numbers. So a parent comes before its children, and the slots are in that order too. */
class LoadedTree {
  readonly table = new ZnodeTable();
  readonly sessions = new Map<ZkSessionId, ZkSessionFacts>();
  counters: TreeCounters = FRESH_COUNTERS;
  /** Znodes that were created in a row often have the same parent. */
  private lastParent: Slot = 0;

  constructor() {
    const { table } = this;
    for (const [number, path] of BUILT_IN.entries()) {
      const slot = table.take(path, path === CONFIG ? READ_ONLY : OPEN_ACL);
      table.setWide(slot, WIDE.number, number);
      table.setData(slot, NO_DATA);
      if (path === CONFIG) table.setNarrow(slot, NARROW.aversion, -1);
      table.link(slot, path === ROOT ? NOWHERE : table.find(path === SYSTEM ? ROOT : SYSTEM)!);
    }
  }

  add({ key, value }: Row): void {
    const reader = new ByteReader(value);
    const version = reader.u8();
    if (version !== ROW_VERSION) throw new MalformedBytes(`a row of the tree of version ${version}`);
    if (key[0] === KIND.counters) this.counters = readCounters(reader);
    else if (key[0] === KIND.znode) this.loadZnode(numberOf(key), reader);
    else if (key[0] === KIND.children) this.loadChildren(numberOf(key), reader);
    else if (key[0] === KIND.session) {
      const session = readSession(key, reader);
      this.sessions.set(session.id, session);
    } else throw new MalformedBytes(`a row of the tree of kind ${key[0]}`);
  }

  private loadZnode(number: number, reader: ByteReader): void {
    const { table } = this;
    const flags = reader.u8();
    const path = reader.latin1();
    const builtIn = BUILT_IN.indexOf(path);
    const slot = builtIn < 0 ? table.take(path, OPEN_ACL) : builtIn;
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
    if (builtIn < 0) table.link(slot, this.parentOf(path));
  }

  private parentOf(path: string): Slot {
    const parentPath = path.slice(0, parentEnd(path)) || ROOT;
    const parent =
      parentPath === this.table.path(this.lastParent) ? this.lastParent : this.table.find(parentPath);
    if (parent === undefined) throw new MalformedBytes(`the znode ${path} has no parent`);
    this.lastParent = parent;
    return parent;
  }

  private loadChildren(number: number, reader: ByteReader): void {
    const slot = this.withNumber(number);
    if (slot === NOWHERE) throw new MalformedBytes(`children of the missing znode ${number}`);
    this.table.setNarrow(slot, NARROW.creations, reader.varint());
    this.table.setWide(slot, WIDE.pzxid, reader.varint());
  }

  private withNumber(number: number): Slot {
    let low = 0;
    let high = this.table.count - 1;
    while (low <= high) {
      const slot = (low + high) >>> 1;
      const found = this.table.wide(slot, WIDE.number);
      if (found === number) return slot;
      if (found < number) low = slot + 1;
      else high = slot - 1;
    }
    return NOWHERE;
  }
}
