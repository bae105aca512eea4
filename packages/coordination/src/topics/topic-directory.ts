/** The list of all topics, in group 0. It keeps a definition for each name, which only the server reads. */
import { latin1Encode } from '@synod/consensus';
import { fieldsOf, LATIN1, optional } from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { Rights } from '../auth/rights.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import { atOnce, eachRow, type LoadSteps } from '../state/load-steps.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import type { Revision } from '../state/values.ts';

/** The cluster version from which there are topics. */
export const TOPICS_SINCE = 5;
export const TOPICS_MAX = 10_000;
const NAME_LENGTH_MAX = 256;
const TOPICS_TABLE = 56;
/** No topic has this name. Its row says that the cluster has had a topic. */
const USED = '\0';

export interface TopicListing {
  readonly name: string;
  /** Random, and new with each change. So a directory that has gone back never repeats one (RC7). */
  readonly edition: string;
  readonly definition: string;
}

/** Creates, changes or deletes a topic, if the name still has the edition `replaces`. That is empty for a free name. */
export interface DefineTopic extends Omit<TopicListing, 'definition'> {
  readonly module: 'topicDirectory';
  readonly kind: 'defineTopic';
  readonly replaces: string;
  /** Undefined deletes the topic. */
  readonly definition: string | undefined;
}

export interface TopicDefined {
  readonly kind: 'topicDefined';
  readonly outcome: 'done' | 'changedMeanwhile' | 'overLimit';
  readonly revision: Revision;
}

const LISTING_FIELDS = { name: LATIN1, edition: LATIN1 };
const TOPIC_ROW = rowOf(1, fieldsOf<TopicListing>({ ...LISTING_FIELDS, definition: TEXT }));

export const topicDirectoryModule: StateModule<DefineTopic, TopicDefined, TopicDirectory> = {
  ...commandTable<DefineTopic>('topicDirectory', {
    defineTopic: [208, { ...LISTING_FIELDS, replaces: LATIN1, definition: optional(TEXT) }],
  }),
  tables: [{ number: TOPICS_TABLE, inNewCluster: 'kept' }],
  since: TOPICS_SINCE,
  spaceOf: ({ definition }) => definition?.length ?? 0,
  changesKeys: () => false,
  open: ({ backend, state }) => new TopicDirectory(backend, state(authModule).rights),
};

export class TopicDirectory implements ModuleState<DefineTopic, TopicDefined> {
  readonly byName = new Map<string, TopicListing>();
  /** Called inside the apply after each change. They may only take note. */
  readonly listeners = new Set<() => void>();
  /** True stays true. A topic founds a group, which outlives it. */
  wasUsed = false;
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
    const listings: TopicListing[] = [];
    yield* eachRow(rows, TOPICS_TABLE, ({ value }) => listings.push(TOPIC_ROW.decode(value)));
    return () => this.replace(listings);
  }

  private replace(listings: readonly TopicListing[]): void {
    this.byName.clear();
    for (const listing of listings) this.byName.set(listing.name, listing);
    this.wasUsed = this.byName.delete(USED);
    for (const listener of this.listeners) listener();
  }

  apply({ current }: EntryInProgress, command: DefineTopic): TopicDefined {
    const outcome = this.define(command);
    for (const listener of this.listeners) listener();
    return { kind: 'topicDefined', outcome, revision: current };
  }

  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.rights.refusalOfRoot(caller);
  }

  private define({ name, replaces, edition, definition }: DefineTopic): TopicDefined['outcome'] {
    if (name <= USED || name.length > NAME_LENGTH_MAX) return 'overLimit';
    if ((this.byName.get(name)?.edition ?? '') !== replaces) return 'changedMeanwhile';
    if (definition === undefined) {
      this.byName.delete(name);
      this.backend.remove(TOPICS_TABLE, latin1Encode(name));
      return 'done';
    }
    if (!this.byName.has(name) && this.byName.size >= TOPICS_MAX) return 'overLimit';
    if (!this.wasUsed) this.keep({ name: USED, edition: '', definition: '' });
    this.wasUsed = true;
    this.byName.set(name, this.keep({ name, edition, definition }));
    return 'done';
  }

  private keep(listing: TopicListing): TopicListing {
    this.backend.put(TOPICS_TABLE, latin1Encode(listing.name), TOPIC_ROW.encode(listing));
    return listing;
  }
}
