/**
 * Changes of znodes that take effect together. Each is made at once, so that later operations of a multi see it, and can be
 * undone until `settle` writes the rows and tells the listeners. Decides nothing: see tree-verdicts.ts.
 */

import { unreachable } from '@synod/consensus';
import type { TreeChange, ZnodeCounters } from './tree-commands.ts';
import type { TreeHistory } from './tree-history.ts';
import type { TreeCounters, TreeRows } from './tree-rows.ts';
import type { Acl, ZkSessionId } from './znode.ts';
import { NARROW, type Slot, WIDE, type ZnodeTable } from './znode-table.ts';

/** What a change replaced. */
type Edit =
  | { readonly kind: 'created' | 'deleted'; readonly slot: Slot; readonly parentPzxid: number }
  | {
      readonly kind: 'dataSet';
      readonly slot: Slot;
      /** Not a change for clients: no version, no event. */
      readonly isQuiet: boolean;
      readonly cell: number;
      readonly length: number;
      readonly mzxid: number;
      readonly mtimeMs: number;
    }
  | { readonly kind: 'aclSet'; readonly slot: Slot; readonly acl: Acl };

export interface NewZnode {
  readonly path: string;
  readonly parent: Slot;
  readonly data: Uint8Array | null;
  readonly acl: Acl;
  /** One of LIFETIME. */
  readonly lifetime: number;
  /** The session of an ephemeral znode, or the TTL in milliseconds. */
  readonly lifetimeOf: ZkSessionId | number | undefined;
}

/** When a change happens. */
export interface EditMoment {
  readonly zxid: number;
  readonly timeMs: number;
}

const NO_ACL: Acl = [];

export class TreeEdits {
  private readonly table: ZnodeTable;
  private readonly rows: TreeRows;
  private readonly counters: TreeCounters;
  private readonly history: TreeHistory;
  private edits: Edit[] = [];

  constructor(table: ZnodeTable, rows: TreeRows, counters: TreeCounters, history: TreeHistory) {
    this.history = history;
    this.table = table;
    this.rows = rows;
    this.counters = counters;
  }

  create({ path, parent, data, acl, lifetime, lifetimeOf }: NewZnode, { zxid, timeMs }: EditMoment): Slot {
    const { table } = this;
    const slot = table.take(path, acl);
    table.setWide(slot, WIDE.number, ++this.counters.lastNumber);
    table.setWide(slot, WIDE.czxid, zxid);
    table.setWide(slot, WIDE.mzxid, zxid);
    table.setWide(slot, WIDE.pzxid, zxid);
    table.setWide(slot, WIDE.ctimeMs, timeMs);
    table.setWide(slot, WIDE.mtimeMs, timeMs);
    table.setData(slot, data);
    table.setLifetime(slot, lifetime, lifetimeOf);
    table.link(slot, parent);
    this.edits.push({ kind: 'created', slot, parentPzxid: table.wide(parent, WIDE.pzxid) });
    table.setNarrow(parent, NARROW.creations, table.narrow(parent, NARROW.creations) + 1);
    table.setWide(parent, WIDE.pzxid, zxid);
    return slot;
  }

  delete(slot: Slot, zxid: number): void {
    const { table } = this;
    const parent = table.narrow(slot, NARROW.parent);
    this.history.save(slot);
    table.unlink(slot);
    this.edits.push({ kind: 'deleted', slot, parentPzxid: table.wide(parent, WIDE.pzxid) });
    table.setWide(parent, WIDE.pzxid, zxid);
  }

  setData(slot: Slot, data: Uint8Array | null, { zxid, timeMs }: EditMoment): void {
    const { table } = this;
    this.history.save(slot);
    this.replaceData(slot, data, false);
    table.setNarrow(slot, NARROW.version, table.narrow(slot, NARROW.version) + 1);
    table.setWide(slot, WIDE.mzxid, zxid);
    table.setWide(slot, WIDE.mtimeMs, timeMs);
  }

  /** Changes the data and nothing else, and emits no event. */
  replaceData(slot: Slot, data: Uint8Array | null, isQuiet = true): void {
    const { table } = this;
    this.edits.push({
      kind: 'dataSet',
      slot,
      isQuiet,
      cell: table.narrow(slot, NARROW.dataCell),
      length: table.narrow(slot, NARROW.dataLength),
      mzxid: table.wide(slot, WIDE.mzxid),
      mtimeMs: table.wide(slot, WIDE.mtimeMs),
    });
    table.setData(slot, data);
  }

  setAcl(slot: Slot, acl: Acl): void {
    const { table } = this;
    this.history.save(slot);
    this.edits.push({ kind: 'aclSet', slot, acl: table.acl(slot) });
    table.setAcl(slot, acl);
    table.setNarrow(slot, NARROW.aversion, table.narrow(slot, NARROW.aversion) + 1);
  }

  /** Sets all counters of a znode. It cannot be undone. */
  setCounters(slot: Slot, counters: ZnodeCounters): void {
    for (const name of ['czxid', 'mzxid', 'pzxid', 'ctimeMs', 'mtimeMs'] as const)
      this.table.setWide(slot, WIDE[name], counters[name]);
    for (const name of ['version', 'aversion', 'creations'] as const)
      this.table.setNarrow(slot, NARROW[name], counters[name]);
    this.rows.childrenChanged(slot);
  }

  /** Undoes everything since the last `settle`. */
  rollBack(): void {
    const { edits } = this;
    this.edits = [];
    for (let at = edits.length - 1; at >= 0; at--) this.undo(edits[at]!);
  }

  /** Makes the changes final. `tell` is undefined if there is no listener. */
  settle(zxid: number, tell: ((change: TreeChange) => void) | undefined): void {
    const { edits } = this;
    this.edits = [];
    // A multi may change one large znode thousands of times.
    const saved = edits.length > 1 ? new Set<Slot>() : undefined;
    for (const edit of edits) {
      if (tell !== undefined) this.tellOf(edit, zxid, tell);
      if (edit.kind !== 'deleted' && saved?.has(edit.slot) !== true) this.rows.saveZnode(edit.slot);
      saved?.add(edit.slot);
      this.finish(edit);
    }
  }

  private finish(edit: Edit): void {
    const { rows, table } = this;
    switch (edit.kind) {
      case 'created':
        rows.childrenChanged(table.narrow(edit.slot, NARROW.parent));
        return;
      case 'deleted':
        rows.removeZnode(edit.slot);
        rows.childrenChanged(table.narrow(edit.slot, NARROW.parent));
        table.release(edit.slot);
        return;
      case 'dataSet':
        table.freeData(edit.cell, edit.length);
        return;
      case 'aclSet':
        return;
      default:
        unreachable(edit);
    }
  }

  private undo(edit: Edit): void {
    const { table } = this;
    const { slot } = edit;
    const parent = table.narrow(slot, NARROW.parent);
    switch (edit.kind) {
      case 'created':
        table.unlink(slot);
        table.setNarrow(parent, NARROW.creations, table.narrow(parent, NARROW.creations) - 1);
        table.setWide(parent, WIDE.pzxid, edit.parentPzxid);
        table.release(slot);
        this.counters.lastNumber--;
        return;
      case 'deleted':
        table.link(slot, parent);
        table.setWide(parent, WIDE.pzxid, edit.parentPzxid);
        return;
      case 'dataSet':
        table.freeData(table.narrow(slot, NARROW.dataCell), table.narrow(slot, NARROW.dataLength));
        table.setNarrow(slot, NARROW.dataCell, edit.cell);
        table.setNarrow(slot, NARROW.dataLength, edit.length);
        table.setWide(slot, WIDE.mzxid, edit.mzxid);
        table.setWide(slot, WIDE.mtimeMs, edit.mtimeMs);
        if (!edit.isQuiet) table.setNarrow(slot, NARROW.version, table.narrow(slot, NARROW.version) - 1);
        return;
      case 'aclSet':
        table.setAcl(slot, edit.acl);
        table.setNarrow(slot, NARROW.aversion, table.narrow(slot, NARROW.aversion) - 1);
        return;
      default:
        unreachable(edit);
    }
  }

  private tellOf(edit: Edit, zxid: number, tell: (change: TreeChange) => void): void {
    if (edit.kind === 'aclSet' || (edit.kind === 'dataSet' && edit.isQuiet)) return;
    const { table } = this;
    const { kind, slot } = edit;
    const parentAcl = kind === 'dataSet' ? NO_ACL : table.acl(table.narrow(slot, NARROW.parent));
    tell({ kind, path: table.path(slot), zxid, acl: table.acl(slot), parentAcl });
  }
}
