/**
 * The roster of observers (docs/internals/spec/observers.md). Each start of an observer enrols under a random life, and only that
 * life may propose. So a lost or copied disk cannot make a write pass for a repetition, and an observer can be forgotten (O6).
 */
import { latin1Encode, unreachable } from '@synod/consensus';
import { COUNT, fieldsOf, LATIN1, listOf } from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { Rights } from '../auth/rights.ts';
import type { Backend } from '../backend/backend.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import type { MemberFacts, Revision } from '../state/values.ts';

/** The cluster version from which all members can feed observers. */
export const OBSERVERS_VERSION = 7;

/** The lives of members are below this, and those of observers are not. */
export const FIRST_OBSERVER_LIFE = 2 ** 52;

/** That of an observer from before a recovery or a restore. Its row keeps its node in the catalogue for its successor. */
export const ENDED_LIFE = 0;

/** @param random from 0 to below 1 */
export function observerLife(random: number): number {
  return FIRST_OBSERVER_LIFE + Math.floor(random * FIRST_OBSERVER_LIFE);
}

/** What an observer says to a request that only a member can serve. */
export function askAMember(members: readonly MemberFacts[]): string {
  return `an observer does not serve this. Ask a member: ${members.flatMap(({ clientUrls }) => clientUrls).join()}`;
}

export interface ObserverFacts {
  /** 16 hex digits. */
  readonly id: string;
  readonly life: number;
  readonly name: string;
  /** Empty: it has none. */
  readonly zone: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** The leader forgets it when it has been absent for this long. */
  readonly keptMs: number;
}

export interface Enrolment {
  readonly facts: ObserverFacts;
  /** What the observer had applied when it asked. A late copy of the request must not bring back a life that has ended since. */
  readonly seenIndex: number;
}

export type ObserverCommand = { readonly module: 'observers' } & (
  | { readonly kind: 'enrol'; readonly enrolment: Enrolment }
  | { readonly kind: 'forget'; readonly id: string; readonly life: number }
  /** Sets the first generation. A cluster that is founded again has the same id, and only this tells its observers. */
  | { readonly kind: 'begin'; readonly generation: number }
  /** Ends all lives, after a forced new cluster. The generation rises to at least this number. */
  | { readonly kind: 'endAll'; readonly generation: number }
);

export interface ObserversChanged {
  readonly kind: 'observersChanged';
  readonly isDone: boolean;
  readonly revision: Revision;
}

interface Row {
  readonly facts: ObserverFacts;
  /** Of its enrolment. */
  readonly index: number;
}

interface Marks {
  readonly generation: number;
  /** The last entry that took a name out of the roster. */
  readonly forgottenIndex: number;
}

const ROSTER_TABLE = 58;
const MARKS_TABLE = 59;
const MARKS_KEY = latin1Encode('marks');
const NO_MARKS: Marks = { generation: 0, forgottenIndex: 0 };

const FACTS = fieldsOf<ObserverFacts>({
  id: LATIN1,
  life: COUNT,
  name: TEXT,
  zone: TEXT,
  peerUrls: listOf(TEXT),
  clientUrls: listOf(TEXT),
  keptMs: COUNT,
});
export const ENROLMENT = fieldsOf<Enrolment>({ facts: FACTS, seenIndex: COUNT });
const ROW = rowOf(1, fieldsOf<Row>({ facts: FACTS, index: COUNT }));
const MARKS = rowOf(1, fieldsOf<Marks>({ generation: COUNT, forgottenIndex: COUNT }));

function ended(facts: ObserverFacts): Row {
  return { facts: { ...facts, life: ENDED_LIFE }, index: 0 };
}

export const observersModule: StateModule<ObserverCommand, ObserversChanged, ObserverRoster> = {
  ...commandTable<ObserverCommand>('observers', {
    enrol: [246, { enrolment: ENROLMENT }],
    forget: [247, { id: LATIN1, life: COUNT }],
    endAll: [248, { generation: COUNT }],
    begin: [249, { generation: COUNT }],
  }),
  tables: [
    { number: ROSTER_TABLE, inNewCluster: (_, row) => ROW.encode(ended(ROW.decode(row).facts)) },
    { number: MARKS_TABLE, inNewCluster: 'dropped' },
  ],
  since: OBSERVERS_VERSION,
  mendsMembers: true,
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ backend, state }) => new ObserverRoster(backend, state(authModule).rights),
};

export class ObserverRoster implements ModuleState<ObserverCommand, ObserversChanged> {
  /** Set by the machine, which then forgets which proposals of that observer were applied. */
  lifeEnded: (id: string) => void = () => {};
  private readonly backend: Backend;
  private readonly rights: Rights;
  private readonly byId = new Map<string, Row>();
  private readonly byName = new Map<string, Row>();
  private marks = NO_MARKS;

  constructor(backend: Backend, rights: Rights) {
    this.backend = backend;
    this.rights = rights;
  }

  /** Rises with each forced new cluster. */
  get generation(): number {
    return this.marks.generation;
  }

  get size(): number {
    return this.byId.size;
  }

  /** In arbitrary order. */
  list(): ObserverFacts[] {
    return Array.from(this.byId.values(), ({ facts }) => facts);
  }

  observer(id: string): ObserverFacts | undefined {
    return this.byId.get(id)?.facts;
  }

  named(name: string): ObserverFacts | undefined {
    return this.byName.get(name)?.facts;
  }

  isEnrolled(id: string, life: number): boolean {
    return this.observer(id)?.life === life;
  }

  load(): void {
    this.byId.clear();
    this.byName.clear();
    for (const { value } of this.backend.scan(ROSTER_TABLE, {})) this.remember(ROW.decode(value));
    const marks = this.backend.get(MARKS_TABLE, MARKS_KEY);
    this.marks = marks === undefined ? NO_MARKS : MARKS.decode(marks);
  }

  apply(entry: EntryInProgress, command: ObserverCommand): ObserversChanged {
    return { kind: 'observersChanged', isDone: this.change(entry.index, command), revision: entry.current };
  }

  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.rights.refusalOfRoot(caller);
  }

  private change(index: number, command: ObserverCommand): boolean {
    switch (command.kind) {
      case 'enrol':
        return this.enrol(index, command.enrolment);
      case 'forget':
        if (!this.isEnrolled(command.id, command.life)) return false;
        this.remove(this.observer(command.id)!);
        this.mark(index);
        return true;
      case 'begin':
        if (this.generation === 0) this.mark(index, command.generation);
        return true;
      case 'endAll':
        for (const facts of this.list()) {
          this.remove(facts);
          this.keep(ended(facts));
        }
        this.mark(
          index,
          Math.min(Math.max(this.generation + 1, command.generation), Number.MAX_SAFE_INTEGER),
        );
        return true;
      default:
        return unreachable(command);
    }
  }

  /** Replaces any observer with this id or name. */
  private enrol(index: number, { facts, seenIndex }: Enrolment): boolean {
    if (this.isEnrolled(facts.id, facts.life)) return true;
    const former = [this.byId.get(facts.id) ?? [], this.byName.get(facts.name) ?? []].flat();
    if (seenIndex < this.marks.forgottenIndex || former.some((row) => seenIndex < row.index)) return false;
    for (const row of new Set(former)) this.remove(row.facts);
    if (former.some((row) => row.facts.name !== facts.name)) this.mark(index);
    this.keep({ facts, index });
    return true;
  }

  private keep(row: Row): void {
    this.remember(row);
    this.backend.put(ROSTER_TABLE, latin1Encode(row.facts.id), ROW.encode(row));
  }

  private remember(row: Row): void {
    this.byId.set(row.facts.id, row);
    this.byName.set(row.facts.name, row);
  }

  private remove({ id, name }: ObserverFacts): void {
    this.byId.delete(id);
    this.byName.delete(name);
    this.backend.remove(ROSTER_TABLE, latin1Encode(id));
    this.lifeEnded(id);
  }

  private mark(forgottenIndex: number, generation = this.generation): void {
    this.marks = { generation, forgottenIndex };
    this.backend.put(MARKS_TABLE, MARKS_KEY, MARKS.encode(this.marks));
  }
}
