/**
 * The commands of one client connection, which take effect in the order in which they were submitted. The log alone
 * does not promise that: proposals are retried one by one, so a later one may overtake one that was lost.
 *
 * Only one entry is on its way at a time. Commands that arrive meanwhile go into the next one together, if their
 * module allows it. If the outcome of an entry is unknown, it may still be committed, so nothing more is proposed.
 */

import { ORDERED_COMMANDS_AN_ENTRY } from '../limits.ts';
import { joinCommandLists } from '../machine/command-codec.ts';
import type { CommandResult, Failure } from '../machine/commands.ts';
import { type Caller, isSameCaller } from '../state/caller.ts';
import type { ModuleState, StateCommand, StateModule, StateResult } from '../state/state-module.ts';
import type { CommandAnswer, CommandSubmissions, Submission } from './command-submissions.ts';
import type { Completion, OrderedRequests, RequestAbandoned, ServiceFailure } from './service-api.ts';

interface Waiting {
  /** Or why the command is refused. */
  readonly submission: Submission | ServiceFailure;
  readonly completion: Completion<CommandAnswer>;
  readonly caller: Caller | undefined;
  /** Its module lets it share a log entry with others. */
  readonly sharesEntries: boolean;
}

export class OrderedSubmissions implements OrderedRequests {
  private readonly submissions: CommandSubmissions;
  private readonly gather: ((propose: () => void) => void) | undefined;
  /** Commands in their order. Those before `next` are answered or on their way. */
  private current: readonly Waiting[] = [];
  private next = 0;
  /** Commands behind `current`, which they replace once it is done. */
  private later: Waiting[] = [];
  /** The commands before those that wait have no answer yet. */
  private isBusy = false;
  /** `proceed` is running: it goes on by itself. */
  private isProceeding = false;
  private isClosed = false;

  constructor(submissions: CommandSubmissions, gather?: (propose: () => void) => void) {
    this.submissions = submissions;
    this.gather = gather;
  }

  submitTo<Command extends StateCommand, Result extends StateResult>(
    module: StateModule<Command, Result, ModuleState<Command, Result>>,
    command: Command,
    typedCompletion: Completion<Result | Failure | ServiceFailure | RequestAbandoned>,
    caller?: Caller,
  ): void {
    // The machine answers a module's command with that module's result.
    const completion = typedCompletion as Completion<StateResult | ServiceFailure | RequestAbandoned>;
    const submission = this.submissions.admit(command, completion, caller);
    const sharesEntries = module.sharesEntries === true;
    this.later.push({ submission, completion, caller, sharesEntries });
    if (this.gather === undefined) this.proceed();
    else if (this.later.length === 1) this.gather(() => this.proceed());
  }

  close(): void {
    this.isClosed = true;
    this.proceed();
  }

  private proceed(): void {
    if (this.isProceeding) return;
    this.isProceeding = true;
    // A loop, because many in a row may be answered at once.
    while (!this.isBusy && this.hasWaiting()) this.takeNext();
    this.isProceeding = false;
  }

  private hasWaiting(): boolean {
    if (this.next === this.current.length) {
      this.current = this.later;
      this.next = 0;
      this.later = [];
    }
    return this.next < this.current.length;
  }

  private takeNext(): void {
    const { submission, completion } = this.current[this.next]!;
    this.isBusy = true;
    if ('code' in submission) {
      this.next++;
      this.submissions.refuse(submission, completion, () => this.answered());
    } else if (this.isClosed) {
      this.next++;
      this.submissions.end(submission, { kind: 'abandoned' });
      this.answered();
    } else this.proposeTogether(this.takeEntry());
  }

  private answered(): void {
    this.isBusy = false;
    this.proceed();
  }

  /** The commands of the next entry: the first, and those behind it that may share its entry. */
  private takeEntry(): Submission[] {
    const first = this.current[this.next]!;
    const countMax = first.sharesEntries ? ORDERED_COMMANDS_AN_ENTRY : 1;
    const taken: Submission[] = [];
    let bytes = 0;
    while (taken.length < countMax && this.next < this.current.length) {
      const { submission, caller, sharesEntries } = this.current[this.next]!;
      if ('code' in submission || sharesEntries !== first.sharesEntries) break;
      bytes += submission.body.length;
      // The first command has passed the limit by itself.
      const isFull = taken.length > 0 && bytes > this.submissions.parts.commandBytesMax;
      if (isFull || !isSameCaller(caller, first.caller)) break;
      taken.push(submission);
      this.next++;
    }
    return taken;
  }

  private proposeTogether(commands: readonly Submission[]): void {
    const body = joinCommandLists(commands.map((submission) => submission.body.finish()));
    this.submissions.propose([body], (answer) => {
      if (isOutcomeUnknown(answer)) this.isClosed = true;
      // A list that was not carried out has one failure for all.
      commands.forEach((submission, at) => {
        this.submissions.end(submission, 'kind' in answer ? answer : (answer[at] ?? answer[0]!));
      });
      this.answered();
    });
  }
}

function isOutcomeUnknown(answer: readonly CommandResult[] | ServiceFailure): boolean {
  if ('kind' in answer) return answer.code !== 'tooManyRequests';
  const [first] = answer;
  // The entry was applied earlier, and its results were lost.
  return first?.kind === 'failure' && first.reason.code === 'duplicateProposal';
}
