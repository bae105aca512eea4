/**
 * Letters between groups. A letter stays in the outbox of its group until the other group has adopted it. That group
 * remembers the last sequence number, so a letter that is brought twice arrives once.
 */

import { COUNT, fieldsOf } from '@synod/consensus/bytes/fields.ts';
import type { Backend } from '../backend/backend.ts';
import { rowOf } from '../state/field-codec.ts';
import { present } from '../state/present.ts';
import { QUEUE_GROUPS_MAX } from './limits.ts';
import type { Letter, NumberedLetter } from './queue-commands.ts';
import {
  ADOPTED_TABLE,
  FACTS_TABLE,
  LETTER_WITH_STORY,
  NUMBERED_LETTER,
  OUTBOX_TABLE,
  rowKey,
  rowsOf,
  SECTION,
  secondOf,
} from './queue-rows.ts';

/** The last sequence numbers for one other group. Durable, and they only rise. */
interface Route {
  readonly posted: number;
  readonly handedOver: number;
}

const ROUTE_ROW = rowOf(1, fieldsOf<Route>({ posted: COUNT, handedOver: COUNT }));
const LETTER_ROW = rowOf(1, NUMBERED_LETTER);
const STORY_VERSION = 2;
const STORY_LETTER_ROW = rowOf(STORY_VERSION, LETTER_WITH_STORY);
const SEQUENCE_ROW = rowOf(1, COUNT);

/** A group's first series of letters has the group's number. Each further one is this much higher. */
const SERIES_STEP = 256;

export function nextSeries(series: number): number {
  return series + SERIES_STEP;
}

export class QueueOutbox {
  private readonly backend: Backend;
  private readonly routes = new Map<number, Route>();

  constructor(backend: Backend) {
    this.backend = backend;
  }

  /** The groups for which letters wait. */
  get targets(): number[] {
    return [...this.routes].filter(([, route]) => route.posted > route.handedOver).map(([group]) => group);
  }

  /** A text that changes whenever this group adopts letters or hands them over. */
  get marks(): string {
    const routes = Array.from({ length: QUEUE_GROUPS_MAX + 1 }, (_, group) => [
      this.adoptedFrom(group),
      this.handedOverTo(group),
    ]);
    return JSON.stringify(routes);
  }

  load(): void {
    this.routes.clear();
    for (const { key, value } of this.backend.scan(FACTS_TABLE, rowsOf(SECTION.outbox)))
      this.routes.set(secondOf(key), ROUTE_ROW.decode(value));
  }

  post(group: number, letter: Letter): void {
    const route = this.routeTo(group);
    const sequence = route.posted + 1;
    const codec = letter.story === undefined ? LETTER_ROW : STORY_LETTER_ROW;
    this.backend.put(OUTBOX_TABLE, rowKey(group, sequence), codec.encode({ sequence, letter }));
    this.keep(group, { ...route, posted: sequence });
  }

  /** The oldest letters for a group: the first one, and more while they fit into `bytesMax`. */
  lettersTo(group: number, bytesMax: number): NumberedLetter[] {
    const { posted, handedOver } = this.routeTo(group);
    const letters: NumberedLetter[] = [];
    let bytes = 0;
    for (let sequence = handedOver + 1; sequence <= posted; sequence++) {
      const row = present(
        this.backend.get(OUTBOX_TABLE, rowKey(group, sequence)),
        'U1: a message stays in the outbox until it is handed over',
      );
      bytes += row.length;
      if (bytes > bytesMax && letters.length > 0) break;
      letters.push((row[0] === STORY_VERSION ? STORY_LETTER_ROW : LETTER_ROW).decode(row));
    }
    return letters;
  }

  handedOver(group: number, through: number): void {
    const { posted, handedOver } = this.routeTo(group);
    if (through <= handedOver || through > posted) return;
    for (let sequence = handedOver + 1; sequence <= through; sequence++)
      this.backend.remove(OUTBOX_TABLE, rowKey(group, sequence));
    this.keep(group, { posted, handedOver: through });
  }

  /** The last sequence number that was used for a group. */
  postedTo(group: number): number {
    return this.routeTo(group).posted;
  }

  /** The last sequence number that has left the outbox for a group. */
  handedOverTo(group: number): number {
    return this.routeTo(group).handedOver;
  }

  /** The latest series of letters from a group, and the last of its numbers that has arrived. */
  adoptedFrom(group: number): { readonly series: number; readonly last: number } {
    let series = group;
    while (this.lastAdopted(nextSeries(series)) !== undefined) series = nextSeries(series);
    return { series, last: this.lastAdopted(series) ?? 0 };
  }

  /** Notes that letters of a series have come. @returns those that never came before */
  adopt(series: number, letters: readonly NumberedLetter[]): Letter[] {
    const last = this.lastAdopted(series) ?? 0;
    const fresh = letters.filter(({ sequence }) => sequence > last);
    this.backend.put(ADOPTED_TABLE, rowKey(series, 0), SEQUENCE_ROW.encode(fresh.at(-1)?.sequence ?? last));
    return fresh.map(({ letter }) => letter);
  }

  private lastAdopted(series: number): number | undefined {
    const row = this.backend.get(ADOPTED_TABLE, rowKey(series, 0));
    return row && SEQUENCE_ROW.decode(row);
  }

  private routeTo(group: number): Route {
    return this.routes.get(group) ?? { posted: 0, handedOver: 0 };
  }

  private keep(group: number, route: Route): void {
    this.routes.set(group, route);
    this.backend.put(FACTS_TABLE, rowKey(SECTION.outbox, group), ROUTE_ROW.encode(route));
  }
}
