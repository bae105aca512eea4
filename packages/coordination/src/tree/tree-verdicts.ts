/**
 * What becomes of each operation on the tree. Errors are found in a fixed order, which clients see: for example a missing parent
 * before a malformed name.
 */
import { unreachable } from '@synod/consensus';
import { type AclAuthor, permits, resolvedAcl } from './access-lists.ts';
import { QUOTAS, type Quotas } from './quotas.ts';
import type { WriteOrigin, ZnodeLifetime, ZnodeOperation, ZnodeOutcome } from './tree-commands.ts';
import type { EditMoment, TreeEdits } from './tree-edits.ts';
import { TREE_ERROR, type TreeErrorCode } from './tree-errors.ts';
import { PERMISSION, type ZkIdentity } from './znode.ts';
import { isValidPath, parentEnd, ROOT, sequenceDigits } from './znode-paths.ts';
import { LIFETIME, NARROW, type Slot, type ZnodeTable } from './znode-table.ts';

type OperationOf<Kind extends ZnodeOperation['kind']> = Extract<ZnodeOperation, { readonly kind: Kind }>;

/** On whose behalf an operation runs, and when. */
export type OperationContext = EditMoment & AclAuthor & Pick<WriteOrigin, 'session' | 'enforcesQuotas'>;

export const SYSTEM = '/zookeeper';
export const CONFIG = '/zookeeper/config';
export const NEVER_DELETED: ReadonlySet<string> = new Set([ROOT, SYSTEM, CONFIG, QUOTAS]);

const DELETED: ZnodeOutcome = { kind: 'deleted' };
const CHECKED: ZnodeOutcome = { kind: 'checked' };

/** The meter counts each checked entry of an access list as this many bytes. */
const ACL_ENTRY_BYTES = 16;

export class TreeVerdicts {
  /** The size of the znodes that operations have touched. A small write may check and store a large znode. The tree resets it. */
  touchedBytes = 0;
  private readonly table: ZnodeTable;
  private readonly edits: TreeEdits;
  private readonly quotas: Quotas;

  constructor(table: ZnodeTable, edits: TreeEdits, quotas: Quotas) {
    this.table = table;
    this.edits = edits;
    this.quotas = quotas;
  }

  run(operation: ZnodeOperation, context: OperationContext): ZnodeOutcome {
    switch (operation.kind) {
      case 'create':
        return this.create(operation, context);
      case 'delete':
        return this.delete(operation, context);
      case 'setData':
        return this.setData(operation, context);
      case 'setAcl':
        return this.setAcl(operation, context);
      case 'check':
        return this.check(operation, context);
      default:
        return unreachable(operation);
    }
  }

  private create(operation: OperationOf<'create'>, context: OperationContext): ZnodeOutcome {
    const { data, lifetime, isSequential } = operation;
    const { identities, enforcesQuotas } = context;
    const { table, quotas } = this;
    const end = parentEnd(operation.path);
    if (end < 0 || operation.path.includes('\0')) return refused('badArguments');
    const acl = resolvedAcl(operation.acl, context);
    if (acl === undefined) return refused('invalidAcl');
    const parent = table.find(operation.path.slice(0, end) || ROOT);
    if (parent === undefined) return refused('noNode');
    if (!this.permits(parent, PERMISSION.create, identities)) return refused('noPermission');
    const path = isSequential
      ? operation.path + sequenceDigits(table.narrow(parent, NARROW.creations))
      : operation.path;
    if (!isValidPath(path)) return refused('badArguments');
    if (table.find(path) !== undefined) return refused('nodeExists');
    if (table.narrow(parent, NARROW.lifetime) === LIFETIME.ephemeral)
      return refused('noChildrenForEphemerals');
    if (enforcesQuotas && quotas.forbids(path, 1, data?.length ?? 0)) return refused('quotaExceeded');
    const lifetimeOf = ownerOrTtl(lifetime, context);
    const slot = this.edits.create(
      { path, parent, data, acl, lifetime: LIFETIME[lifetime.kind], lifetimeOf },
      context,
    );
    quotas.created(path, slot);
    return { kind: 'created', path, stat: table.stat(slot) };
  }

  private delete({ path, version }: OperationOf<'delete'>, context: OperationContext): ZnodeOutcome {
    const { table } = this;
    const end = parentEnd(path);
    if (end < 0 || path.includes('\0') || NEVER_DELETED.has(path)) return refused('badArguments');
    const parent = table.find(path.slice(0, end) || ROOT);
    if (parent === undefined) return refused('noNode');
    if (!this.permits(parent, PERMISSION.delete, context.identities)) return refused('noPermission');
    const slot = table.find(path);
    if (slot === undefined) return refused('noNode');
    if (isOtherVersion(version, table.narrow(slot, NARROW.version))) return refused('badVersion');
    if (table.narrow(slot, NARROW.childCount) > 0) return refused('notEmpty');
    this.remove(slot, context.zxid);
    return DELETED;
  }

  /** Deletes a znode without children. */
  remove(slot: Slot, zxid: number): void {
    const path = this.table.path(slot);
    const bytes = Math.max(0, this.table.narrow(slot, NARROW.dataLength));
    this.edits.delete(slot, zxid);
    this.quotas.deleted(path, bytes);
  }

  private setData(operation: OperationOf<'setData'>, context: OperationContext): ZnodeOutcome {
    const { path, data, version } = operation;
    const { table, quotas } = this;
    if (!isValidPath(path)) return refused('badArguments');
    const slot = table.find(path);
    if (slot === undefined) return refused('noNode');
    if (!this.permits(slot, PERMISSION.write, context.identities)) return refused('noPermission');
    const more = (data?.length ?? 0) - Math.max(0, table.narrow(slot, NARROW.dataLength));
    if (context.enforcesQuotas && quotas.forbids(path, 0, more)) return refused('quotaExceeded');
    if (isOtherVersion(version, table.narrow(slot, NARROW.version))) return refused('badVersion');
    this.edits.setData(slot, data, context);
    quotas.changed(path, 0, more);
    return { kind: 'set', stat: table.stat(slot) };
  }

  private setAcl(
    operation: OperationOf<'setAcl'>,
    { identities, clusterVersion }: OperationContext,
  ): ZnodeOutcome {
    const { path, version } = operation;
    const { table } = this;
    if (!isValidPath(path)) return refused('badArguments');
    const acl = resolvedAcl(operation.acl, { identities, clusterVersion });
    if (acl === undefined) return refused('invalidAcl');
    const slot = table.find(path);
    if (slot === undefined) return refused('noNode');
    if (!this.permits(slot, PERMISSION.admin, identities)) return refused('noPermission');
    if (isOtherVersion(version, table.narrow(slot, NARROW.aversion))) return refused('badVersion');
    this.edits.setAcl(slot, acl);
    return { kind: 'set', stat: table.stat(slot) };
  }

  private check({ path, version }: OperationOf<'check'>, { identities }: OperationContext): ZnodeOutcome {
    const { table } = this;
    if (!isValidPath(path)) return refused('badArguments');
    const slot = table.find(path);
    if (slot === undefined) return refused('noNode');
    if (!this.permits(slot, PERMISSION.read, identities)) return refused('noPermission');
    return isOtherVersion(version, table.narrow(slot, NARROW.version)) ? refused('badVersion') : CHECKED;
  }

  private permits(slot: Slot, permission: number, identities: readonly ZkIdentity[]): boolean {
    const acl = this.table.acl(slot);
    this.touchedBytes +=
      ACL_ENTRY_BYTES * acl.length * identities.length + this.table.narrow(slot, NARROW.dataLength);
    return permits(acl, permission, identities);
  }
}

export function refused(error: keyof typeof TREE_ERROR): ZnodeOutcome {
  return REFUSED[error];
}

const REFUSED = Object.fromEntries(
  Object.entries(TREE_ERROR).map(([name, error]) => [name, { kind: 'refused', error }]),
) as Readonly<Record<keyof typeof TREE_ERROR, { readonly kind: 'refused'; readonly error: TreeErrorCode }>>;

/** -1 stands for any version. */
function isOtherVersion(expected: number, current: number): boolean {
  return expected !== -1 && expected !== current;
}

function ownerOrTtl(lifetime: ZnodeLifetime, { session }: OperationContext) {
  if (lifetime.kind === 'ephemeral') return session;
  return lifetime.kind === 'ttl' ? lifetime.ttlMs : undefined;
}
