/** One call of a page: who asks what, and how it reads the member's state. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ModuleState, StateCommand, StateModule, StateResult } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { DashboardCallName, PageAnswer } from '@synod/dashboard/api/calls.ts';
import { isServiceFailure, read } from '../service-calls.ts';
import type { CallFields } from './call-fields.ts';
import { ITEMS_PER_TURN } from './limits.ts';
import { refusalFor } from './page-refusal.ts';
import type { PageTickets } from './tickets.ts';
import type { Visitor } from './visitor.ts';

export class PageCall {
  readonly service: CoordinationService;
  readonly visitor: Visitor;
  readonly fields: CallFields;
  readonly tickets: PageTickets;
  /** The time spent in reads. The page repeats a costly call less often. */
  workMs = 0;

  constructor(service: CoordinationService, visitor: Visitor, fields: CallFields, tickets: PageTickets) {
    this.tickets = tickets;
    this.service = service;
    this.visitor = visitor;
    this.fields = fields;
  }

  /** Reads a module's state between two entries. `look` must check the visitor's rights. */
  async read<
    Command extends StateCommand,
    Result extends StateResult,
    State extends ModuleState<Command, Result>,
    Answer,
  >(module: StateModule<Command, Result, State>, look: (state: State) => Answer): Promise<Answer> {
    const answer = await read(this.service, module, false, (state) => {
      const startedMs = performance.now();
      try {
        return look(state);
      } finally {
        this.workMs += performance.now() - startedMs;
      }
    });
    if (isServiceFailure(answer)) throw refusalFor(answer.code);
    return answer;
  }

  /** As `flatMap`, over several turns of the event loop. The state may change between two items. */
  async scan<
    Command extends StateCommand,
    Result extends StateResult,
    State extends ModuleState<Command, Result>,
    Item,
    Found,
  >(
    module: StateModule<Command, Result, State>,
    items: readonly Item[],
    look: (state: State, item: Item) => readonly Found[],
  ): Promise<Found[]> {
    const pieces: Found[][] = [];
    for (let at = 0; at < items.length; at += ITEMS_PER_TURN) {
      const some = items.slice(at, at + ITEMS_PER_TURN);
      pieces.push(await this.read(module, (state) => some.flatMap((item) => look(state, item))));
      await nextTurn();
    }
    return pieces.flat();
  }
}

/** Answers to some of the calls that the page knows. */
export type PageCallTable = {
  readonly [Name in Exclude<DashboardCallName, 'signIn' | 'signOut'>]?: (
    call: PageCall,
  ) => PageAnswer<Name> | Promise<PageAnswer<Name>>;
};
