/**
 * The rows of the messages of one part. States of consecutive messages share a row, a page. Only the pages that were
 * used since the last commit are in memory, and a page is written once for all its changes. A purge gives the part a
 * new shelf, and ticks clear the old one.
 */

import { listOf } from '@synod/consensus/bytes/fields.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import { rowOf } from '../state/field-codec.ts';
import { eachRow, type LoadSteps } from '../state/load-steps.ts';
import { present } from '../state/present.ts';
import { MESSAGE_STATE, type MessageState } from './message-state.ts';
import { CONTENTS_TABLE, PAGES_TABLE, rowKey, rowsOf } from './queue-rows.ts';

/** Part of the store's format. */
const PAGE_MESSAGES = 32;
const PAGE_ROW = rowOf(1, listOf(MESSAGE_STATE));
/** With more pages in memory, `trim` writes them without waiting for a commit. */
const OPEN_PAGES_MAX = 1_024;

interface OpenPage {
  /** By number, modulo PAGE_MESSAGES. */
  readonly messages: (MessageState | undefined)[];
  isChanged: boolean;
}

export class MessageShelf {
  readonly id: number;
  private readonly backend: Backend;
  private readonly pages = new Map<number, OpenPage>();

  constructor(backend: Backend, id: number) {
    this.backend = backend;
    this.id = id;
  }

  get(number: number): MessageState | undefined {
    return this.pageOf(number).messages[number % PAGE_MESSAGES];
  }

  /** The message of a number that one of the part's indexes has. */
  indexed(number: number): MessageState {
    return present(this.get(number), 'an indexed message is stored');
  }

  content(number: number): Uint8Array | undefined {
    return this.backend.get(CONTENTS_TABLE, rowKey(this.id, number));
  }

  add(message: MessageState, content: Uint8Array): void {
    this.backend.put(CONTENTS_TABLE, rowKey(this.id, message.number), content);
    this.save(message);
  }

  /** Call it after every change of a message. */
  save(message: MessageState): void {
    this.set(message.number, message);
  }

  remove(number: number): void {
    this.backend.remove(CONTENTS_TABLE, rowKey(this.id, number));
    this.set(number, undefined);
  }

  /** Copies of the messages from a number on, in order. */
  *from(number: number): Generator<MessageState> {
    this.store();
    for (const { value } of this.backend.scan(
      PAGES_TABLE,
      rowsOf(this.id, Math.floor(number / PAGE_MESSAGES)),
    ))
      yield* PAGE_ROW.decode(value).filter((message) => message.number >= number);
  }

  /** Visits all messages that the shelf has in these rows, in order. */
  eachIn(rows: BackendReader, visit: (message: MessageState) => void): LoadSteps {
    return eachRow(rows, PAGES_TABLE, ({ value }) => PAGE_ROW.decode(value).forEach(visit), rowsOf(this.id));
  }

  /** Up to `count` messages from a number on. */
  list(number: number, count: number): MessageState[] {
    const messages: MessageState[] = [];
    for (const message of this.from(number)) {
      if (messages.length >= count) break;
      messages.push(message);
    }
    return messages;
  }

  /** Call it between commands. */
  trim(): void {
    if (this.pages.size > OPEN_PAGES_MAX) this.store();
  }

  /** Writes the changed pages, and forgets all. */
  store(): void {
    for (const [index, page] of this.pages) {
      if (!page.isChanged) continue;
      const messages = page.messages.filter((message) => message !== undefined);
      if (messages.length === 0) this.backend.remove(PAGES_TABLE, rowKey(this.id, index));
      else this.backend.put(PAGES_TABLE, rowKey(this.id, index), PAGE_ROW.encode(messages));
    }
    this.pages.clear();
  }

  private set(number: number, message: MessageState | undefined): void {
    const page = this.pageOf(number);
    page.messages[number % PAGE_MESSAGES] = message;
    page.isChanged = true;
  }

  private pageOf(number: number): OpenPage {
    const index = Math.floor(number / PAGE_MESSAGES);
    const open = this.pages.get(index);
    if (open !== undefined) return open;
    const page: OpenPage = { messages: new Array(PAGE_MESSAGES), isChanged: false };
    const row = this.backend.get(PAGES_TABLE, rowKey(this.id, index));
    for (const message of row === undefined ? [] : PAGE_ROW.decode(row))
      page.messages[message.number % PAGE_MESSAGES] = message;
    this.pages.set(index, page);
    return page;
  }
}
