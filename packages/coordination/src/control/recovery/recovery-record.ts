/** Whom a recovery has declared lost, and what this member must still do about it. */
import type { Entry, SnapshotMeta } from '@synod/consensus';
import type { GroupRecord } from '../../groups/groups-module.ts';

export interface RecoveryFacts {
  /** The ids of members that this one refuses for good (RC3). Only grows. */
  readonly lost: readonly string[];
  /** Carried out and cleared at the next start, before any replica opens (RC5). */
  readonly orders: readonly ForceOrder[];
  /** Set with the order for group 0. Once its log is applied, all other members are added to `lost`. */
  readonly survivors?: readonly string[] | undefined;
  /** This member ignores these groups until their journals begin anew (RC8). */
  readonly outdated?: readonly OutdatedJournal[] | undefined;
}

/** The journal of a former host, which may have entries that a recovery has given up. */
export interface OutdatedJournal {
  readonly group: GroupIdentity;
  /** Defined once the recovered group has named a committed position. The journal begins there at the next start. */
  readonly start?: SnapshotMeta | undefined;
}

/** Makes this member the only one of a group. */
export interface ForceOrder {
  readonly group: GroupIdentity;
  /** The two fields of `OtherSurvivors`. */
  readonly epoch: number;
  readonly entries: readonly TextEntry[];
}

/** The name of group 0 is empty. */
export type GroupIdentity = Pick<GroupRecord, 'name' | 'number' | 'founders'>;

/** With its payload as `RecoveryPorts.payloadText` encodes it. */
export type TextEntry = Omit<Entry, 'payload'> & { readonly payload: string };

export interface RecoveryStore {
  /** Undefined: no recovery has reached this member. */
  read(): RecoveryFacts | undefined;
  /** Durable when it returns. */
  write(facts: RecoveryFacts): void;
}

export class RecoveryRecord {
  private readonly store: RecoveryStore;
  private current: RecoveryFacts;

  constructor(store: RecoveryStore) {
    this.store = store;
    this.current = store.read() ?? { lost: [], orders: [] };
  }

  get facts(): RecoveryFacts {
    return this.current;
  }

  isLost(member: string): boolean {
    return this.current.lost.includes(member);
  }

  isOutdated(group: number): boolean {
    return this.current.outdated?.some((one) => one.group.number === group) === true;
  }

  /** Adds to `lost`, and replaces the other fields. Durable when it returns. */
  update({ lost = [], ...changed }: Partial<RecoveryFacts>): void {
    const facts = { ...this.current, ...changed, lost: [...new Set([...this.current.lost, ...lost])] };
    this.store.write(facts);
    this.current = facts;
  }
}
