/**
 * Which rights each keyspace command needs. Checked for all commands of an entry before the first one changes
 * anything (A3).
 */
import { unreachable } from '@synod/consensus';
import type { Rights } from '../auth/rights.ts';
import type { ReadonlySortedKeys } from '../order/sorting.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { type Key, type KeySpan, type LeaseId, NO_LEASE } from '../state/values.ts';
import type {
  Comparison,
  KeyspaceCommand,
  PutCommand,
  TransactionCommand,
  TransactionOperation,
} from './keyspace-commands.ts';

export interface LeaseKeys {
  attached(id: LeaseId): ReadonlySortedKeys;
}

export class KeyspaceRights {
  private readonly rights: Rights;
  private readonly leases: LeaseKeys;

  constructor(rights: Rights, leases: LeaseKeys) {
    this.rights = rights;
    this.leases = leases;
  }

  /** Why the command is refused. Undefined: permitted. */
  refusal(caller: Caller | undefined, command: KeyspaceCommand): Refusal | undefined {
    // A compaction removes history that other users may need.
    return command.kind === 'compact'
      ? this.rights.refusalOfRoot(caller)
      : this.refusalOfOperation(caller, command);
  }

  private refusalOfOperation(
    caller: Caller | undefined,
    operation: TransactionOperation,
  ): Refusal | undefined {
    const { rights } = this;
    switch (operation.kind) {
      case 'range':
        return rights.refusalOfSpan(caller, operation.query.span, 'read');
      case 'put':
        return this.refusalOfPut(caller, operation);
      case 'deleteRange':
        return (
          rights.refusalOfSpan(caller, operation.span, 'write') ??
          (operation.previous ? rights.refusalOfSpan(caller, operation.span, 'read') : undefined)
        );
      case 'transaction':
        return this.refusalOfTransaction(caller, operation);
      default:
        return unreachable(operation);
    }
  }

  /** All keys of a lease are deleted together. To attach a key, the caller needs write permission for all of them (A10). */
  private refusalOfPut(caller: Caller | undefined, put: PutCommand): Refusal | undefined {
    const span = only(put.key);
    return (
      this.rights.refusalOfSpan(caller, span, 'write') ??
      (put.lease === NO_LEASE
        ? undefined
        : this.rights.refusalOfKeys(caller, this.leases.attached(put.lease), 'write')) ??
      (put.previous ? this.rights.refusalOfSpan(caller, span, 'read') : undefined)
    );
  }

  /** Needs the rights of both branches. Otherwise the branch taken would reveal something about keys (A9). */
  private refusalOfTransaction(
    caller: Caller | undefined,
    { compares, success, failure }: TransactionCommand,
  ): Refusal | undefined {
    return (
      this.firstRefusal(compares, (compare: Comparison) =>
        this.rights.refusalOfSpan(caller, compare.span, 'read'),
      ) ??
      this.firstRefusal(success, (operation) => this.refusalOfOperation(caller, operation)) ??
      this.firstRefusal(failure, (operation) => this.refusalOfOperation(caller, operation))
    );
  }

  private firstRefusal<Item>(
    items: readonly Item[],
    refusalOf: (item: Item) => Refusal | undefined,
  ): Refusal | undefined {
    for (const item of items) {
      const refusal = refusalOf(item);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }
}

function only(key: Key): KeySpan {
  return { from: key, to: undefined };
}
