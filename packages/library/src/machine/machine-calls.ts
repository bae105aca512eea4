/** The application's `submit` and `ask`: when a command may be sent, and when an answer may be given. */
import { isUint8Array } from 'node:util/types';
import type { ProposalFailure, Proposals, ReadBarrierFailure, Replica } from '@synod/consensus';
import type { MemberFacts } from '@synod/coordination/state/values.ts';
import {
  ClosedError,
  ExhaustedError,
  InvalidError,
  OutcomeUnknownError,
  type SynodError,
  TimeoutError,
} from '@synod/sdk/errors.ts';
import { type Abilities, runBy } from './cluster-record.ts';
import { describeDifference, describeDispute } from './comparison.ts';
import { encodeBody, type LoggedCommand } from './entries.ts';
import { COMMAND_BYTES_MAX, ID_LENGTH_MAX, TIMEOUT_ELECTIONS, WAITING_CALLS_MAX } from './limits.ts';
import type { MachineImage } from './paced-image.ts';
import type { PeerTalk } from './peer-talk.ts';
import type { CommandOutcome } from './remembered-ids.ts';
import { STALLED, type UserMachine } from './user-machine.ts';

export interface MachineCallsParts {
  readonly state: UserMachine;
  readonly replica: Replica;
  readonly proposals: Proposals<CommandOutcome>;
  readonly talk: PeerTalk;
  readonly rememberedIds: number;
  /** Whether this member knows enough of the others to choose a command's format and time. */
  readonly isIntroduced: () => boolean;
}

interface Caller {
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

interface Submission extends Caller, Pick<LoggedCommand, 'kind' | 'id' | 'bytes'> {
  readonly versionNeeded: number;
  readonly signal: AbortSignal | undefined;
  readonly deadline: number;
}

/** An answer that waits for a verdict. */
interface HeldAnswer {
  /** The state that gave the answer. A state from another member has another comparison. */
  readonly comparison: object;
  readonly thrownIndex: number;
  readonly deadline: number;
  readonly release: (obstacle: string | undefined) => void;
}

const NO_MAJORITY =
  'Ask another member. If none answers, see in `status()` whether a majority runs and is connected.';
const RETRY_WITH_ID =
  'Submit it again with the same `id`. Without an id, a second attempt may be applied too.';

const READ_FAILURES: Readonly<Record<ReadBarrierFailure, string>> = {
  noLeader: 'there is no leader',
  leaderChanged: 'the leader has changed',
  timeout: 'the leader does not answer, or this member lags behind',
  stopped: 'this member has stopped',
  tooManyReads: 'too many reads wait',
};

export class MachineCalls {
  /** The log was known to be committed up to here at the start. Stale reads wait until it is applied. */
  readonly replayIndex: number;
  /** Only while stale reads wait. */
  private replay: PromiseWithResolvers<void> | undefined;
  private readonly parts: MachineCallsParts;
  private unsent: Submission[] = [];
  private held: HeldAnswer[] = [];
  /** Whether commands are sent. It changes only in `advance`, so that no command overtakes those that wait. */
  private isOpen = false;
  private ticks = 0;
  private pauseStepsAtTick = 0;
  /** Why this member takes no more calls. */
  private ended: string | undefined;

  constructor(parts: MachineCallsParts) {
    this.parts = parts;
    this.replayIndex = parts.replica.status().commitIndex;
  }

  /** Why this member's state may not answer now, or undefined. */
  get doubt(): string | undefined {
    const { state, talk } = this.parts;
    const { report } = state.record.comparison.record;
    if (state.whyUnusable !== undefined)
      return `this member needs another member's state, because ${state.whyUnusable}`;
    if (talk.isDisputed) return describeDispute(report!.index);
    if (state.isStalled) return STALLED;
    const difference = state.applier.difference ?? state.applier.deviation;
    return difference && `this member contradicts the log in ${describeDifference(difference)}`;
  }

  submit(command: unknown, id: unknown, signal: AbortSignal | undefined): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.refuseIfEnded();
      signal?.throwIfAborted();
      checkId(id);
      const { machine, version } = this.parts.state.application;
      const versionNeeded = machine.versionNeeded?.(command) ?? 1;
      if (!(versionNeeded <= version))
        throw new InvalidError(
          `\`versionNeeded\` returned ${versionNeeded}, but \`machineVersion\` is ${version}`,
          'Raise `machineVersion` together with the new command.',
        );
      const kind = machine.commandCodec === undefined ? 'value' : 'codec';
      const bytes = this.encode(command);
      const submission = {
        kind,
        id,
        bytes,
        versionNeeded,
        signal,
        deadline: this.deadline,
        resolve,
        reject,
      } as const;
      if (this.trySend(submission)) return;
      if (this.unsent.length >= WAITING_CALLS_MAX) throw errorOf('tooManyProposals');
      // A codec may reuse its buffer.
      this.unsent.push({ ...submission, bytes: new Uint8Array(bytes) });
    });
  }

  async ask(query: unknown, isStale: boolean): Promise<unknown> {
    const { state } = this.parts;
    await this.catchUp(isStale);
    const { answer, confirmed } = await state.read(async () => {
      this.refuseToRead(isStale);
      const answer = (async () => state.values.answerOf(await state.application.machine.read(query)))();
      // The caller gets the error later, from `answer`.
      await answer.catch(() => undefined);
      return { answer, confirmed: isStale ? undefined : this.confirmation() };
    });
    await confirmed;
    return await answer;
  }

  async image(isStale: boolean): Promise<MachineImage> {
    const { state } = this.parts;
    await this.catchUp(isStale);
    if (!isStale) await this.confirmation();
    return await state.image(() => {
      this.refuseToRead(true);
      if (!state.isSettled) throw unread('this member has not replayed its log yet');
    });
  }

  refuseIfEnded(): void {
    if (this.ended !== undefined)
      throw new ClosedError(`This member ${this.ended}`, 'Ask another one, or open it again.');
  }

  /** No deadline comes closer while the library itself makes commands wait, and makes progress. */
  tick(): void {
    const { state, proposals } = this.parts;
    if (state.pauseSteps === this.pauseStepsAtTick) {
      this.ticks++;
      proposals.tick();
    }
    this.pauseStepsAtTick = state.pauseSteps;
    this.advance();
  }

  /** Looks again at all that waits. */
  advance(): void {
    if (this.ended !== undefined) return;
    const { state, talk, isIntroduced } = this.parts;
    this.isOpen = isIntroduced() && this.doubt === undefined;
    if (this.replay !== undefined && !this.isReplaying) {
      this.replay.resolve();
      this.replay = undefined;
    }
    if (this.unsent.length > 0) this.unsent = this.unsent.filter((submission) => !this.hasLeft(submission));
    if (this.held.length > 0) this.held = this.held.filter((answer) => !this.tryRelease(answer));
    const deviates = state.applier.deviation !== undefined;
    if (isIntroduced() && (deviates || this.held.length > 0)) talk.askForCheck(deviates);
  }

  end(why: string): void {
    this.ended ??= why;
    this.replay?.resolve();
    for (const { reject } of this.unsent.splice(0)) reject(unsent(`the member ${why}`));
    for (const { release } of this.held.splice(0)) release(`the member ${why}`);
  }

  private get isReplaying(): boolean {
    const { appliedIndex, whyUnusable } = this.parts.state;
    return appliedIndex < this.replayIndex && whyUnusable === undefined;
  }

  private get deadline(): number {
    return this.ticks + TIMEOUT_ELECTIONS * this.parts.replica.electionTimeoutTicks;
  }

  private encode(command: unknown): Uint8Array {
    if (command === undefined || typeof command === 'function' || typeof command === 'symbol')
      throw new InvalidError(
        `The command is of type ${typeof command}`,
        'Give data that `apply` understands.',
      );
    const { application, values } = this.parts.state;
    const { commandCodec } = application.machine;
    const bytes = commandCodec === undefined ? values.encodeCommand(command) : commandCodec.encode(command);
    if (commandCodec !== undefined && !isUint8Array(bytes))
      throw new InvalidError('`commandCodec.encode` returned no bytes', 'Return a Uint8Array or a Buffer.');
    if (bytes.length > COMMAND_BYTES_MAX)
      throw new InvalidError(`The command has ${bytes.length} bytes`, `Keep it below ${COMMAND_BYTES_MAX}.`);
    return bytes;
  }

  private hasLeft(submission: Submission): boolean {
    try {
      submission.signal?.throwIfAborted();
      if (this.ticks < submission.deadline) return this.trySend(submission);
      submission.reject(this.whyUnsent(submission));
    } catch (error) {
      submission.reject(error);
    }
    return true;
  }

  private trySend(submission: Submission): boolean {
    const { state, talk, proposals, rememberedIds: idsMax } = this.parts;
    const { id, versionNeeded, deadline } = submission;
    let { kind, bytes } = submission;
    if (!this.isOpen || versionNeeded > state.record.agreedVersion) return false;
    if (kind === 'codec' && state.record.withoutCodec.length > 0) return false;
    if (state.record.jsonMembers.length > 0) {
      if (id !== undefined || kind === 'codec') return false;
      bytes = state.values.asJson(bytes);
      kind = 'json';
    } else if (kind === 'value') {
      bytes = state.values.forSending(bytes);
      if (state.record.usedClasses.length > 0) kind = 'classes';
    }
    proposals.propose(
      encodeBody({ kind, time: talk.time, id, idsMax, bytes }),
      (failure, outcome) =>
        failure === undefined
          ? this.answer(submission, outcome!)
          : submission.reject(
              errorOf(failure, this.ended === undefined ? this.doubt : `the member ${this.ended}`),
            ),
      deadline - this.ticks,
    );
    return true;
  }

  private whyUnsent({ versionNeeded, kind }: Submission): SynodError {
    const { members, jsonMembers, withoutCodec, agreedVersion } = this.parts.state.record;
    const refusal = (
      needs: string,
      among: readonly MemberFacts[],
      has: (runs: Abilities) => boolean,
    ): SynodError => {
      const lacking = among.filter((member) => !has(runBy(member)));
      if (lacking.length === 0)
        return new InvalidError(
          `The command needs ${needs}, which waits for the end of the upgrade's trial`,
          'Nothing was sent. Call `finishUpgrade()` at any member. After that there is no way back.',
        );
      return new InvalidError(
        `The command needs ${needs} at all members, and it is missing at ${lacking.map(({ name }) => name).join(', ')}`,
        'Nothing was sent. Start the new program there, or remove those members.',
      );
    };
    if (this.isOpen && versionNeeded > agreedVersion)
      return refusal(
        `\`machineVersion\` ${versionNeeded}`,
        members,
        ({ version }) => version >= versionNeeded,
      );
    if (this.isOpen && jsonMembers.length > 0)
      return refusal('this release of Synod', jsonMembers, ({ version }) => version > 0);
    if (this.isOpen && kind === 'codec' && withoutCodec.length > 0)
      return refusal('a `commandCodec`', withoutCodec, ({ hasCodec }) => hasCodec);
    return unsent(this.doubt ?? 'this member has not caught up with a majority');
  }

  private answer({ resolve, reject }: Caller, outcome: CommandOutcome): void {
    const settle = outcome.kind === 'done' ? resolve : reject;
    let value = outcome.kind === 'gone' ? resultGone() : outcome.value;
    if (outcome.kind === 'done') value = this.parts.state.values.resultOf(value);
    if (this.held.length === 0 && this.isConfirmed(this.thrownIndex)) settle(value);
    else this.hold((obstacle) => (obstacle === undefined ? settle(value) : reject(unknownOutcome(obstacle))));
  }

  private async catchUp(isStale: boolean): Promise<void> {
    const { replica, state } = this.parts;
    const { pauseSteps } = state;
    this.refuseIfEnded();
    if (isStale && this.isReplaying) {
      this.replay ??= Promise.withResolvers();
      return await this.replay.promise;
    }
    if (isStale) return replica.hurry();
    const failure = await new Promise<ReadBarrierFailure | undefined>((done) => replica.read(done));
    this.refuseIfEnded();
    if (failure === 'timeout' && state.pauseSteps > pauseSteps) await this.catchUp(false);
    else if (failure !== undefined) throw unread(this.doubt ?? READ_FAILURES[failure]);
  }

  /** A stale read cannot wait for a verdict, because it must work without a majority. */
  private refuseToRead(isStale: boolean): void {
    this.refuseIfEnded();
    const { doubt } = this;
    if (doubt !== undefined && (isStale || this.parts.state.whyUnusable !== undefined)) throw unread(doubt);
  }

  private get thrownIndex(): number {
    return this.parts.state.record.comparison.record.thrownIndex;
  }

  /** RM1: an old machine throws on a command that it does not know. So answers after a throw wait until the others have thrown too. */
  private isConfirmed(thrownIndex: number): boolean {
    return (
      thrownIndex <= this.parts.state.record.comparison.record.confirmedIndex && this.doubt === undefined
    );
  }

  /** Resolves when what the state says now may be told. */
  private confirmation(): Promise<void> | undefined {
    if (this.isConfirmed(this.thrownIndex)) return undefined;
    return new Promise((resolve, reject) => {
      this.hold((obstacle) => (obstacle === undefined ? resolve() : reject(unread(obstacle))));
      if (this.held.length === 1) this.advance();
    });
  }

  private hold(release: HeldAnswer['release']): void {
    const { comparison } = this.parts.state.record;
    if (this.ended !== undefined) release(`the member ${this.ended}`);
    else if (this.held.length >= WAITING_CALLS_MAX) release('too many answers wait for the other members');
    else this.held.push({ comparison, thrownIndex: this.thrownIndex, deadline: this.deadline, release });
  }

  private tryRelease({ comparison, thrownIndex, deadline, release }: HeldAnswer): boolean {
    const { record, whyUnusable } = this.parts.state;
    if (comparison !== record.comparison) release("this member's state was replaced");
    else if (this.isConfirmed(thrownIndex)) release(undefined);
    else if (whyUnusable === undefined && this.ticks < deadline) return false;
    else release(this.doubt ?? `no majority has confirmed that the command at index ${thrownIndex} throws`);
    return true;
  }
}

function checkId(id: unknown): asserts id is string | undefined {
  if (id === undefined || (typeof id === 'string' && id.length > 0 && id.length <= ID_LENGTH_MAX)) return;
  throw new InvalidError(
    typeof id === 'string'
      ? `\`id\` has ${id.length} characters`
      : `\`id\` is the ${typeof id} ${String(id)}`,
    `Give a number, or a string of 1 to ${ID_LENGTH_MAX} characters.`,
  );
}

export function errorOf(failure: ProposalFailure, why?: string): SynodError {
  if (failure === 'tooManyProposals')
    return new ExhaustedError('Too many commands wait for a result', {
      remedy: 'Nothing was sent. Submit fewer at once.',
    });
  return unknownOutcome(why ?? (failure === 'stopped' ? 'the member was closed' : 'no result came in time'));
}

function unknownOutcome(why: string): SynodError {
  return new OutcomeUnknownError(why, { remedy: RETRY_WITH_ID });
}

/** Programs expect this class and its code whenever no majority answers. */
function unsent(why: string): SynodError {
  return reworded(
    `The command was not sent, because ${why}`,
    'It has had no effect. Submit it again, here or at another member.',
  );
}

function resultGone(): SynodError {
  return reworded(
    'The command took effect, but its result is gone',
    'Read the state to learn the result, or try the same `id` at another member.',
  );
}

function reworded(what: string, remedy: string): SynodError {
  return new OutcomeUnknownError(what, { remedy, isWhole: true });
}

function unread(why: string): SynodError {
  return new TimeoutError(`The read was not confirmed: ${why}`, { remedy: NO_MAJORITY });
}
