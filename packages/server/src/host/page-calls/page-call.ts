/** One call of a page: who asks what, and how it reads the member's state. */

import type { ModuleState, StateCommand, StateModule, StateResult } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { DashboardCallName, PageAnswer } from '@synod/dashboard/api/calls.ts';
import type { Work } from '../../base/admission/work.ts';
import { type ReadSteps, readInSteps } from '../read-in-steps.ts';
import { isServiceFailure, read } from '../service-calls.ts';
import type { CallFields } from './call-fields.ts';
import { refusalFor } from './page-refusal.ts';
import type { PageTickets } from './tickets.ts';
import type { Visitor } from './visitor.ts';

export class PageCall {
  readonly service: CoordinationService;
  readonly visitor: Visitor;
  readonly fields: CallFields;
  readonly tickets: PageTickets;
  private readonly work: Work;
  /** The time spent in reads. The page repeats a costly call less often. */
  workMs = 0;

  constructor(
    service: CoordinationService,
    visitor: Visitor,
    fields: CallFields,
    tickets: PageTickets,
    work: Work,
  ) {
    this.work = work;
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

  /** As `read`, for work that grows with the data. It ends with a WorkRefusal when the visitor leaves. */
  steps<
    Command extends StateCommand,
    Result extends StateResult,
    State extends ModuleState<Command, Result>,
    Answer,
  >(
    module: StateModule<Command, Result, State>,
    begin: (state: State) => ReadSteps<Answer>,
  ): Promise<Answer> {
    return readInSteps<State, Answer>(this.work, (look) => this.read(module, look), begin);
  }

  /** Lets other work run. Rejects when the visitor has left. */
  async turn(): Promise<void> {
    await this.work.turn();
  }

  /** The same call, for a read that goes on after its answer. */
  within(work: Work): PageCall {
    return new PageCall(this.service, this.visitor, this.fields, this.tickets, work);
  }
}

/** Answers to some of the calls that the page knows. */
export type PageCallTable = {
  readonly [Name in Exclude<DashboardCallName, 'signIn' | 'signOut'>]?: (
    call: PageCall,
  ) => PageAnswer<Name> | Promise<PageAnswer<Name>>;
};
