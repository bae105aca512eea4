/**
 * Commands on their way into the log, and their results on the way back. A command is refused here if this member's
 * state is damaged, too many bytes wait already, or the store or a disk is full.
 */
import type { ByteWriter, ProposalFailure, Proposals } from '@synod/consensus';
import { PENDING_COMMAND_BYTES_MAX } from '../limits.ts';
import { writeCommands } from '../machine/command-codec.ts';
import type { CommandResult } from '../machine/commands.ts';
import type { Machine } from '../machine/machine-api.ts';
import { type Caller, neverOutdated } from '../state/caller.ts';
import type { StateCommand } from '../state/state-module.ts';
import type { MemberMeasurements } from './member-measurements.ts';
import type { Completion, RequestAbandoned, ServiceErrorCode, ServiceFailure } from './service-api.ts';
import type { SpaceGuard } from './space-guard.ts';

/**
 * Decides whether the disks have room for a command that may store this many bytes.
 * @returns the reason and the remedy if they have not
 */
export type DiskAdmission = (bytes: number, isBulk: boolean) => string | undefined;

export interface CommandSubmissionsParts {
  readonly machine: Pick<Machine, 'modules' | 'auth' | 'rights'>;
  readonly proposals: Pick<Proposals<readonly CommandResult[]>, 'propose'>;
  readonly space: Pick<SpaceGuard, 'admits' | 'afterAlarm'>;
  readonly admitToDisk?: DiskAdmission | undefined;
  /** An encoded command list may be no larger. */
  readonly commandBytesMax: number;
  readonly nowMs: () => number;
  readonly measurements: Pick<MemberMeasurements, 'commandEnded'>;
  /** Whether an alarm says that this member's state is damaged. */
  readonly isCorrupt: () => boolean;
}

/** Only commands in an order can be abandoned. */
export type CommandAnswer = CommandResult | ServiceFailure | RequestAbandoned;

/** A command that was admitted and has no result yet. */
export interface Submission {
  readonly command: StateCommand;
  /** The command as a list of one. */
  readonly body: ByteWriter;
  readonly startedMs: number;
  readonly completion: Completion<CommandAnswer>;
}

const PROPOSAL_ERRORS: Readonly<Record<ProposalFailure, ServiceErrorCode>> = {
  timeout: 'timeout',
  tooManyProposals: 'tooManyRequests',
  stopped: 'stopped',
};

export function failed(code: ServiceErrorCode): ServiceFailure {
  return { kind: 'serviceFailure', code };
}

export class CommandSubmissions {
  readonly parts: CommandSubmissionsParts;
  /** Encoded bytes of admitted commands that have no result yet. */
  private pendingBytes = 0;

  constructor(parts: CommandSubmissionsParts) {
    this.parts = parts;
  }

  /**
   * Proposes a command as an entry of its own. The log refuses it after any change of users or roles on its way. By then this member
   * knows of every sign-out before the request. If none concerns the caller, it proposes the command once more (A5).
   */
  submit(
    command: StateCommand,
    completion: Completion<CommandResult | ServiceFailure>,
    caller: Caller | undefined,
  ): void {
    // A web token keeps the revision at which it was issued.
    const current = this.renewed(caller) ?? caller;
    const submission = this.admit(command, completion, current, () =>
      this.submit(command, completion, caller),
    );
    if (submission === undefined) return;
    if ('code' in submission) this.refuse(submission, completion);
    else
      this.propose(submission.body.pieces(), (answer) => {
        const result = 'kind' in answer ? answer : answer[0]!;
        const isOld = result.kind === 'failure' && result.reason.code === 'authRevisionOld';
        if (isOld && this.renewed(caller) !== undefined) {
          this.pendingBytes -= submission.body.length;
          this.submit(command, completion, neverOutdated(caller));
        } else this.end(submission, result);
      });
  }

  /** The caller at the current auth revision. Undefined: it has that revision already, or it is outdated. */
  private renewed(caller: Caller | undefined): Caller | undefined {
    const { auth, rights } = this.parts.machine;
    if (caller?.kind !== 'user' || caller.authRevision >= auth.revision) return undefined;
    return rights.isOutdated(caller) ? undefined : { ...caller, authRevision: auth.revision };
  }

  /** Checks a command. From here to `end` its bytes count as pending. @returns why it is refused, if it is */
  admit(
    command: StateCommand,
    completion: Completion<CommandAnswer>,
    caller: Caller | undefined,
  ): Submission | ServiceFailure;
  /** @returns undefined if the command waits until history has made room. Then `retry` is called */
  admit(
    command: StateCommand,
    completion: Completion<CommandAnswer>,
    caller: Caller | undefined,
    retry: () => void,
  ): Submission | ServiceFailure | undefined;
  admit(
    command: StateCommand,
    completion: Completion<CommandAnswer>,
    caller: Caller | undefined,
    retry?: () => void,
  ): Submission | ServiceFailure | undefined {
    const { machine, commandBytesMax, space, admitToDisk, isCorrupt, nowMs } = this.parts;
    const module = machine.modules.named(command.module);
    if (isCorrupt() && module.mendsMembers !== true) return failed('corrupt');
    const body = writeCommands(machine.modules, [command], caller);
    if (body.length - (module.repeatedBytesOf?.(command) ?? 0) > commandBytesMax)
      return failed('requestTooLarge');
    if (this.pendingBytes + body.length > PENDING_COMMAND_BYTES_MAX) return failed('tooManyRequests');
    const bytes = module.spaceOf(command);
    const detail = bytes === 0 ? undefined : admitToDisk?.(bytes, module.isBulk?.(command) === true);
    if (detail !== undefined) return { ...failed('noSpace'), detail };
    const fits = space.admits(command, retry);
    if (fits === 'later') return undefined;
    if (!fits) return failed('noSpace');
    this.pendingBytes += body.length;
    return { command, body, startedMs: nowMs(), completion };
  }

  /** Answers a command that was not admitted, then calls `done`. The alarm that a full store raises stands by then. */
  refuse(failure: ServiceFailure, completion: Completion<CommandAnswer>, done?: () => void): void {
    const answer = (): void => {
      completion.complete(failure);
      done?.();
    };
    if (failure.code === 'noSpace') this.parts.space.afterAlarm(answer);
    else answer();
  }

  /** Proposes a list of commands. `done` gets a result for each, or one failure for all. */
  propose(
    body: readonly Uint8Array[],
    done: (answer: readonly CommandResult[] | ServiceFailure) => void,
  ): void {
    this.parts.proposals.propose(body, (failure, results) =>
      done(failure === undefined ? results! : failed(PROPOSAL_ERRORS[failure])),
    );
  }

  /** Answers a command that was admitted. */
  end({ command, body, startedMs, completion }: Submission, answer: CommandAnswer): void {
    this.pendingBytes -= body.length;
    const { kind } = answer;
    const succeeded = kind !== 'failure' && kind !== 'serviceFailure' && kind !== 'abandoned';
    this.parts.measurements.commandEnded(command, this.parts.nowMs() - startedMs, succeeded);
    completion.complete(answer);
  }
}
