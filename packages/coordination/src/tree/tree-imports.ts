/**
 * Takes over znodes of another ensemble with their counters. Each gets a mark, so that a later import from the same source changes
 * and deletes only what is its own. The rights are those of the access lists; who may administer a znode could grant them all.
 * An undo takes over znodes of the past, as new writes.
 */

import { IMPORTED_NUMBER_MAX } from '../limits.ts';
import { isSameEntry, permits, resolvedAcl } from './access-lists.ts';
import type { Quotas } from './quotas.ts';
import type { ImportedZnode, ZnodeImport, ZnodeOutcome } from './tree-commands.ts';
import type { TreeEdits } from './tree-edits.ts';
import { imageOf, type ZnodeImage } from './tree-history.ts';
import { NEVER_DELETED, type OperationContext, refused, SYSTEM, type TreeVerdicts } from './tree-verdicts.ts';
import { PERMISSION } from './znode.ts';
import { isAtOrBelow, isValidPath, parentEnd, ROOT } from './znode-paths.ts';
import { LIFETIME, NARROW, type Slot, WIDE, type ZnodeTable } from './znode-table.ts';

/** Makes a znode what it was. */
export interface TreeReversal {
  readonly path: string;
  /** Undefined: it is deleted. */
  readonly image: ZnodeImage | undefined;
  /** The znode must have no data from after this zxid, and this version of its access list. Undefined: it must not exist. */
  readonly seen: { readonly zxid: number; readonly aversion: number } | undefined;
}

const LASTING: readonly number[] = [LIFETIME.persistent, LIFETIME.container, LIFETIME.ttl];

interface ImportParts {
  readonly edits: TreeEdits;
  readonly quotas: Quotas;
  readonly verdicts: TreeVerdicts;
}

export class TreeImports {
  private readonly table: ZnodeTable;
  private readonly parts: ImportParts;

  constructor(table: ZnodeTable, parts: ImportParts) {
    this.table = table;
    this.parts = parts;
  }

  run(change: ZnodeImport, context: OperationContext): ZnodeOutcome {
    const { path, znode } = change;
    if (!isValidPath(path) || !hasValidNumbers(change)) return refused('badArguments');
    const slot = this.table.find(path);
    if (znode === undefined)
      return slot === undefined ? refused('noNode') : this.delete(slot, change, context);
    const acl = resolvedAcl(znode.acl, context);
    if (acl === undefined) return refused('invalidAcl');
    const written =
      slot === undefined
        ? this.create(path, { ...znode, acl }, context)
        : this.replace(slot, { ...change, znode: { ...znode, acl } }, context);
    if (typeof written !== 'number') return written;
    this.parts.edits.setCounters(written, znode);
    this.table.setNarrow(written, NARROW.importMark, this.markOf(written, change.source));
    return { kind: 'set', stat: this.table.stat(written) };
  }

  /** Never creates or changes an ephemeral znode. @returns whether it took effect */
  revert({ path, image, seen }: TreeReversal, context: OperationContext): boolean {
    const { table } = this;
    const { edits, quotas, verdicts } = this.parts;
    let slot = table.find(path);
    if (!isValidPath(path) || isAtOrBelow(path, SYSTEM) || !this.isAsSeen(slot, seen)) return false;
    if (image === undefined)
      return verdicts.run({ kind: 'delete', path, version: -1 }, context).kind === 'deleted';
    const { data = null, lifetime, ttlMs } = image;
    const acl = resolvedAcl(image.acl, context);
    if (acl === undefined || !LASTING.includes(lifetime)) return false;
    if (slot === undefined) {
      const parent = table.find(path.slice(0, parentEnd(path)) || ROOT);
      if (parent === undefined || this.isEphemeral(parent)) return false;
      slot = edits.create({ path, parent, data, acl, lifetime, lifetimeOf: ttlMs }, context);
      quotas.created(path, slot);
    }
    const now = imageOf(table, slot);
    if (!isSameData(image, now)) verdicts.run({ kind: 'setData', path, data, version: -1 }, context);
    if (!isSameAcl(image, now)) edits.setAcl(slot, acl);
    // New sequential names must not meet those that come back.
    if (image.creations >>> 0 > now.creations)
      edits.setCounters(slot, { ...table.stat(slot), creations: image.creations });
    return true;
  }

  private isAsSeen(slot: Slot | undefined, seen: TreeReversal['seen']): boolean {
    if (slot === undefined || seen === undefined) return slot === seen;
    const { mzxid, aversion } = this.table.view(slot);
    return !this.isEphemeral(slot) && mzxid <= seen.zxid && aversion >>> 0 === seen.aversion;
  }

  private create(path: string, { data, acl }: ImportedZnode, context: OperationContext): Slot | ZnodeOutcome {
    const { table } = this;
    const { edits, quotas } = this.parts;
    const parent = table.find(path.slice(0, parentEnd(path)) || ROOT);
    if (parent === undefined) return refused('noNode');
    if (!this.permits(parent, PERMISSION.create, context)) return refused('noPermission');
    if (this.isEphemeral(parent)) return refused('noChildrenForEphemerals');
    if (context.enforcesQuotas && quotas.forbids(path, 1, data?.length ?? 0)) return refused('quotaExceeded');
    const znode = { path, parent, data, acl, lifetime: LIFETIME.persistent, lifetimeOf: undefined };
    const slot = this.keepingCounters(parent, () => edits.create(znode, context));
    quotas.created(path, slot);
    return slot;
  }

  private replace(
    slot: Slot,
    change: ZnodeImport & { readonly znode: ImportedZnode },
    context: OperationContext,
  ): Slot | ZnodeOutcome {
    const { table } = this;
    const { edits, quotas } = this.parts;
    const { path, znode } = change;
    if (!this.permits(slot, PERMISSION.admin, context)) return refused('noPermission');
    if (!this.mayChange(slot, change)) return refused('nodeExists');
    if (this.isEphemeral(slot)) return refused('noChildrenForEphemerals');
    const more = (znode.data?.length ?? 0) - Math.max(0, table.narrow(slot, NARROW.dataLength));
    if (context.enforcesQuotas && quotas.forbids(path, 0, more)) return refused('quotaExceeded');
    edits.setData(slot, znode.data, context);
    edits.setAcl(slot, znode.acl);
    quotas.changed(path, 0, more);
    return slot;
  }

  private delete(slot: Slot, change: ZnodeImport, context: OperationContext): ZnodeOutcome {
    if (NEVER_DELETED.has(change.path)) return refused('badArguments');
    const parent = this.table.narrow(slot, NARROW.parent);
    if (!this.permits(parent, PERMISSION.delete, context)) return refused('noPermission');
    if (!this.mayChange(slot, change)) return refused('nodeExists');
    if (this.table.narrow(slot, NARROW.childCount) > 0) return refused('notEmpty');
    this.keepingCounters(parent, () => this.parts.verdicts.remove(slot, context.zxid));
    return { kind: 'deleted' };
  }

  /** Only for an imported parent. Any other one counts its children as always. */
  private keepingCounters<Result>(parent: Slot, change: () => Result): Result {
    const { table } = this;
    if (table.narrow(parent, NARROW.importMark) === 0) return change();
    const [creations, pzxid] = [table.narrow(parent, NARROW.creations), table.wide(parent, WIDE.pzxid)];
    const result = change();
    table.setNarrow(parent, NARROW.creations, creations);
    table.setWide(parent, WIDE.pzxid, pzxid);
    return result;
  }

  private mayChange(slot: Slot, { path, source, changesOthers }: ZnodeImport): boolean {
    const { version, aversion } = this.table.view(slot);
    const isAsBuiltIn = NEVER_DELETED.has(path) && version === 0 && aversion === 0;
    return (
      changesOthers || isAsBuiltIn || this.table.narrow(slot, NARROW.importMark) === this.markOf(slot, source)
    );
  }

  /** It depends on both versions, so any write of a client makes it void. Never 0. */
  private markOf(slot: Slot, source: number): number {
    const { version, aversion } = this.table.view(slot);
    return (source + version + aversion) | 0 || 1;
  }

  private permits(slot: Slot, permission: number, { identities }: OperationContext): boolean {
    return permits(this.table.acl(slot), permission | PERMISSION.admin, identities);
  }

  private isEphemeral(slot: Slot): boolean {
    return this.table.narrow(slot, NARROW.lifetime) === LIFETIME.ephemeral;
  }
}

/** No zxid of the znode may be above the source's, which is the one that the tree counts on from. */
export function hasValidNumbers({ znode, sourceZxid }: ZnodeImport): boolean {
  const isUpTo = (max: number) => (number: number) => number >= 0 && number <= max;
  const { czxid = 0, mzxid = 0, pzxid = 0, ctimeMs = 0, mtimeMs = 0 } = znode ?? {};
  return (
    [sourceZxid, ctimeMs, mtimeMs].every(isUpTo(IMPORTED_NUMBER_MAX)) &&
    [czxid, mzxid, pzxid].every(isUpTo(sourceZxid))
  );
}

export function isSameData({ data: a }: ZnodeImage, { data: b }: ZnodeImage): boolean {
  return a?.length === b?.length && (a?.every((byte, at) => byte === b?.[at]) ?? true);
}

export function isSameAcl({ acl: a }: ZnodeImage, { acl: b }: ZnodeImage): boolean {
  return a.length === b.length && a.every((entry, at) => isSameEntry(entry, b[at]!));
}
