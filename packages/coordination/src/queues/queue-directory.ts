/** The list of all queues, in group 0. It gives each name an id, and keeps a definition that only the server reads. */

import { COUNT, fieldsOf, LATIN1, listOf, optional } from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { Rights } from '../auth/rights.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import { atOnce, eachRow, type LoadSteps } from '../state/load-steps.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import type { Revision } from '../state/values.ts';
import { DELETED_NAME_MS, QUEUES_MAX } from './limits.ts';
import { DIRECTORY_TABLE, rowKey, rowsOf } from './queue-rows.ts';

export interface QueueListing {
  /** Never used again, also not for a queue of the same name. */
  readonly id: number;
  readonly name: string;
  /** From 1. Rises with each change. */
  readonly version: number;
  readonly definition: string;
}

/** Creates, changes or deletes a queue, if the name still has this id and version. Both are 0 for a free name. */
export interface DefineQueue extends Omit<QueueListing, 'definition'> {
  readonly module: 'queueDirectory';
  readonly kind: 'defineQueue';
  /** Undefined deletes the queue. */
  readonly definition: string | undefined;
  /** Since 1970. */
  readonly wallMs: number;
}

export interface QueueDefined {
  readonly kind: 'queueDefined';
  readonly outcome: 'done' | 'changedMeanwhile' | 'tooManyQueues';
  readonly revision: Revision;
}

interface DirectoryFacts {
  /** Only rises. */
  readonly lastId: number;
  readonly deleted: readonly { readonly name: string; readonly wallMs: number }[];
}

const NO_FACTS: DirectoryFacts = { lastId: 0, deleted: [] };
const FACTS_KEY = rowKey(0, 0);
const LISTINGS = 1;
const FACTS_ROW = rowOf(
  1,
  fieldsOf<DirectoryFacts>({ lastId: COUNT, deleted: listOf(fieldsOf({ name: LATIN1, wallMs: COUNT })) }),
);
const LISTING_ROW = rowOf(
  1,
  fieldsOf<QueueListing>({ id: COUNT, name: LATIN1, version: COUNT, definition: TEXT }),
);

export const queueDirectoryModule: StateModule<DefineQueue, QueueDefined, QueueDirectory> = {
  ...commandTable<DefineQueue>('queueDirectory', {
    defineQueue: [
      237,
      { id: COUNT, name: LATIN1, version: COUNT, definition: optional(TEXT), wallMs: COUNT },
    ],
  }),
  tables: [{ number: DIRECTORY_TABLE, inNewCluster: 'kept' }],
  since: 3,
  spaceOf: ({ definition }) => definition?.length ?? 0,
  changesKeys: () => false,
  open: ({ backend, state }) => new QueueDirectory(backend, state(authModule).rights),
};

/** A new queue has no `before`, and a deleted queue no `after`. */
export interface ListingChange {
  readonly id: number;
  readonly before: QueueListing | undefined;
  readonly after: QueueListing | undefined;
}

export class QueueDirectory implements ModuleState<DefineQueue, QueueDefined> {
  readonly byName = new Map<string, QueueListing>();
  readonly byId = new Map<number, QueueListing>();
  /** Called inside the apply after each change. They may only take note. */
  readonly listeners = new Set<(changes: readonly ListingChange[]) => void>();
  facts = NO_FACTS;
  private readonly backend: Backend;
  private readonly rights: Rights;

  constructor(backend: Backend, rights: Rights) {
    this.backend = backend;
    this.rights = rights;
  }

  load(): void {
    atOnce(this.prepareLoad(this.backend))();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const listings: QueueListing[] = [];
    yield* eachRow(
      rows,
      DIRECTORY_TABLE,
      ({ value }) => listings.push(LISTING_ROW.decode(value)),
      rowsOf(LISTINGS),
    );
    return () => this.replace(listings);
  }

  private replace(listings: readonly QueueListing[]): void {
    const facts = this.backend.get(DIRECTORY_TABLE, FACTS_KEY);
    this.facts = facts === undefined ? NO_FACTS : FACTS_ROW.decode(facts);
    const before = new Map(this.byId);
    this.byName.clear();
    this.byId.clear();
    for (const listing of listings) this.index(listing);
    const ids = new Set([...before.keys(), ...this.byId.keys()]);
    this.tell(Array.from(ids, (id) => ({ id, before: before.get(id), after: this.byId.get(id) })));
  }

  apply(entry: EntryInProgress, command: DefineQueue): QueueDefined {
    const before = this.byName.get(command.name);
    const outcome = this.define(command);
    const after = this.byName.get(command.name);
    const id = (after ?? before)?.id;
    if (id !== undefined) this.tell([{ id, before, after }]);
    return { kind: 'queueDefined', outcome, revision: entry.current };
  }

  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.rights.refusalOfRoot(caller);
  }

  /** True stays true, so even a member that lags behind may act on it. */
  wasDeleted(id: number): boolean {
    return id <= this.facts.lastId && !this.byId.has(id);
  }

  private tell(changes: readonly ListingChange[]): void {
    for (const listener of this.listeners) listener(changes);
  }

  private define(command: DefineQueue): QueueDefined['outcome'] {
    const { name, definition } = command;
    const { id, version } = this.byName.get(name) ?? { id: 0, version: 0 };
    if (id !== command.id || version !== command.version) return 'changedMeanwhile';
    if (definition === undefined) {
      this.remove(command);
      return 'done';
    }
    if (id === 0 && this.byId.size >= QUEUES_MAX) return 'tooManyQueues';
    if (id === 0) this.keepFacts({ ...this.facts, lastId: this.facts.lastId + 1 });
    const listing = { id: id || this.facts.lastId, name, version: version + 1, definition };
    this.index(listing);
    this.backend.put(DIRECTORY_TABLE, rowKey(LISTINGS, listing.id), LISTING_ROW.encode(listing));
    return 'done';
  }

  private remove({ id, name, wallMs }: DefineQueue): void {
    this.byName.delete(name);
    this.byId.delete(id);
    this.backend.remove(DIRECTORY_TABLE, rowKey(LISTINGS, id));
    const recent = this.facts.deleted.filter((other) => other.wallMs > wallMs - DELETED_NAME_MS);
    this.keepFacts({ ...this.facts, deleted: [...recent, { name, wallMs }] });
  }

  private index(listing: QueueListing): void {
    this.byName.set(listing.name, listing);
    this.byId.set(listing.id, listing);
  }

  private keepFacts(facts: DirectoryFacts): void {
    this.facts = facts;
    this.backend.put(DIRECTORY_TABLE, FACTS_KEY, FACTS_ROW.encode(facts));
  }
}
