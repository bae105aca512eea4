/**
 * Runs the lease clock while this member leads. It submits the clock's commands, and answers keep-alives and
 * questions about the time to live. It keeps the rules on which the clock relies (C19, docs/internals/spec/leases.md): announce
 * the leadership in the log before the clock starts, and confirm it with a quorum before a lease is renewed.
 */
import { type ReplicaApi, unreachable } from '@synod/consensus';
import type { Access } from '../auth/auth-commands.ts';
import { announcement, type ExpiryCommand, LeaseClock } from '../leases/lease-clock.ts';
import type { LeaseCommand } from '../leases/lease-commands.ts';
import type { CommandResult } from '../machine/commands.ts';
import type { Machine } from '../machine/machine-api.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import type { LeaseChange } from '../state/state-changes.ts';
import type { LeaseId } from '../state/values.ts';
import { ExpiryBatches } from './expiry-batches.ts';
import { confirmLeadership, type LeaderCalls } from './leader-calls.ts';
import {
  decodeRenewQuestion,
  decodeTimeToLiveQuestion,
  encodeNoTimeToLive,
  encodeRenewAnswer,
  type RenewQuestion,
  type TimeToLiveQuestion,
  timeToLiveAnswerInSteps,
} from './lease-answers.ts';
import { METHOD } from './peer-calls.ts';
import type { PieceQueue } from './piece-queue.ts';
import type { ServiceFailure } from './service-api.ts';

export interface LeaderLeasesParts {
  readonly machine: Pick<Machine, 'atRest' | 'lease' | 'leases' | 'attachedKeys' | 'auth' | 'rights'>;
  readonly replica: Pick<ReplicaApi, 'read'>;
  readonly leaderCalls: Pick<LeaderCalls, 'serve'>;
  readonly nowMs: () => number;
  /** Added to every lease when leadership changes: an election timeout. */
  readonly extensionMs: number;
  /** How often the log gets the remaining time of a long lease. */
  readonly checkpointIntervalMs: number;
  /** The most expiries in a batch. */
  readonly expiriesABatch: number;
  /** For answers about leases with very many keys. */
  readonly pieces: PieceQueue;
  readonly submit: (command: LeaseCommand, done: (result: CommandResult | ServiceFailure) => void) => void;
}

/** Undefined: this member does not lead, so the question has to be asked again. */
type Answer = (payload: Uint8Array | undefined) => void;

export class LeaderLeases {
  private readonly parts: LeaderLeasesParts;
  private readonly clock: LeaseClock;
  private readonly expiries = new ExpiryBatches<ExpiryCommand>(
    (untilMs) => this.clock.dueExpiries(untilMs, this.parts.expiriesABatch),
    (command, done) => this.expire(command, done),
  );
  /** The epoch in which this member leads. Undefined: it does not lead. Written by `roleChanged`. */
  private leadingEpoch: number | undefined;
  /** The announcement failed and is repeated at the next tick. */
  private announcementDue = false;
  /** Leases that this member renewed and leases that expired while it led, for metrics. */
  renewedCount = 0;
  expiredCount = 0;

  constructor(parts: LeaderLeasesParts) {
    this.parts = parts;
    const { extensionMs, checkpointIntervalMs } = parts;
    this.clock = new LeaseClock({ extensionMs, checkpointIntervalMs });
    parts.leaderCalls.serve(METHOD.leaseRenew, {
      read: decodeRenewQuestion,
      answer: (question, answer) => this.whenConfirmed(answer, () => this.renewIfPermitted(question, answer)),
    });
    parts.leaderCalls.serve(METHOD.leaseTimeToLive, {
      read: decodeTimeToLiveQuestion,
      answer: (question, answer) => this.whenConfirmed(answer, () => this.tellTimeToLive(question, answer)),
    });
  }

  /** This member's role changed. */
  roleChanged(leads: boolean, epoch: number): void {
    if (leads && this.leadingEpoch === epoch) return;
    this.clock.demote();
    this.leadingEpoch = leads ? epoch : undefined;
    this.announcementDue = false;
    if (leads) this.announce(epoch);
  }

  /** Takes note of an applied change to a lease. */
  changed(change: LeaseChange): void {
    this.clock.changed(change, this.parts.nowMs());
  }

  /** Submits the commands that are due. @param expiryMs see `ExpiryTime` */
  tick(expiryMs: number = this.parts.nowMs()): void {
    if (this.announcementDue && this.leadingEpoch !== undefined) {
      this.announcementDue = false;
      this.announce(this.leadingEpoch);
    }
    if (!this.clock.isRunning) return;
    this.expiries.tick(expiryMs);
    const checkpoint = this.clock.dueCheckpoint(this.parts.nowMs());
    if (checkpoint !== undefined) this.parts.submit(checkpoint, () => {});
  }

  private expire(command: ExpiryCommand, done: (isAnswered: boolean) => void): void {
    this.parts.submit(command, (result) => {
      if (result.kind === 'leaseRevoked') this.expiredCount++;
      // An alarm may stop the command for a while.
      const isStopped = result.kind === 'failure' && result.reason.code === 'corrupt';
      const hasFailed = result.kind === 'serviceFailure' || isStopped;
      if (hasFailed) this.clock.expiryFailed(command.id, this.parts.nowMs());
      done(!hasFailed);
    });
  }

  /** Announces this leadership in the log, then starts the clock. Tries again if that fails. */
  private announce(epoch: number): void {
    this.parts.submit(announcement(epoch), (result) => {
      if (this.leadingEpoch !== epoch) return;
      if (result.kind === 'serviceFailure') this.announcementDue = true;
      else this.clock.promote(epoch, this.parts.nowMs(), this.parts.machine.leases());
    });
  }

  /**
   * Runs `job` once a quorum has confirmed the leadership since this call and everything committed by then is
   * applied. Waits until the machine is at rest, because a partly applied entry may be detaching keys from leases.
   */
  private whenConfirmed(answer: Answer, job: () => void): void {
    const epoch = this.leadingEpoch;
    if (!this.clock.isRunning) {
      answer(undefined);
      return;
    }
    const stillLeads = (): boolean => this.leadingEpoch === epoch && this.clock.isRunning;
    confirmLeadership(this.parts, stillLeads, (leads) => {
      if (leads) job();
      else answer(undefined);
    });
  }

  /** A keep-alive keeps all keys of the lease, so the caller needs write permission for them, as for a revocation (A11). */
  private renewIfPermitted({ id, caller }: RenewQuestion, answer: Answer): void {
    const reason = this.refusal(caller, id, 'write');
    if (reason === undefined) this.renew(id, answer);
    else answer(encodeRenewAnswer({ kind: 'refused', reason }));
  }

  /** `access`: the permission that the caller needs for every key of the lease. Undefined: none. */
  private refusal(caller: Caller | undefined, id: LeaseId, access: Access | undefined): Refusal | undefined {
    const { machine } = this.parts;
    if (!machine.auth.isEnabled) return undefined;
    const refusal = machine.rights.refusalOfUser(caller);
    if (refusal !== undefined || access === undefined) return refusal;
    return machine.rights.refusalOfKeys(caller, machine.attachedKeys(id), access);
  }

  private renew(id: LeaseId, answer: Answer): void {
    const renewal = this.clock.renew(id, this.parts.nowMs());
    switch (renewal.kind) {
      case 'renewed':
        this.renewedCount++;
        answer(encodeRenewAnswer(renewal));
        return;
      case 'notFound':
        answer(encodeRenewAnswer(renewal));
        return;
      case 'notLeading':
        answer(undefined);
        return;
      case 'clearFirst':
        this.parts.submit(renewal.command, (result) => {
          if (result.kind === 'serviceFailure') answer(undefined);
          else this.whenConfirmed(answer, () => this.renew(id, answer));
        });
        return;
      default:
        unreachable(renewal);
    }
  }

  private tellTimeToLive(question: TimeToLiveQuestion, answer: Answer): void {
    const reason = this.refusal(question.caller, question.id, question.withKeys ? 'read' : undefined);
    if (reason !== undefined) {
      answer(encodeNoTimeToLive({ kind: 'refused', reason }));
      return;
    }
    const facts = this.parts.machine.lease(question.id);
    const remainingSeconds = this.clock.remainingSeconds(question.id, this.parts.nowMs());
    if (facts === undefined || remainingSeconds === undefined) {
      answer(encodeNoTimeToLive({ kind: 'notFound' }));
      return;
    }
    // A copy, because keys may change while they are encoded over several turns.
    const keys = question.withKeys ? this.parts.machine.attachedKeys(question.id).toArray() : [];
    const found = { remainingSeconds, grantedSeconds: facts.ttlSeconds };
    this.parts.pieces.run(timeToLiveAnswerInSteps(found, keys), answer);
  }
}
