/** Passes every step and message of one life of a Paxos member to the checks. Contains no rules itself. */
import type { Effect, Entry, Input, PaxosCore, PeerMessage } from '@synod/consensus';
import {
  assertFullInvariants,
  assertStep,
  beforeStep,
  type PaxosStepBefore,
} from '@synod/consensus/paxos/invariants.ts';
import type { PaxosMessage } from '@synod/consensus/paxos/messages.ts';
import { sends } from '../object-notes.ts';
import type { CoreWatcher } from '../protocol-under-test.ts';
import type { AcceptorRecord } from './acceptor-record.ts';
import { checkKeptAbove, checkSnapshot, noteApplied, noteMarked } from './chosen.ts';
import { checkLastChangeIsOver, checkRemovedToldLast } from './memberships.ts';
import { checkPromise, noteAcknowledgementLeaves, notePromiseSent } from './promises.ts';
import { checkProposable, noteOpened, notePrepareLeaves, noteProposed, noteStopSlot } from './proposals.ts';
import { LifeReads, noteRoundConfirmed } from './reads.ts';
import { type PaxosRun, valueHash } from './run-record.ts';

/** The invariants that look at every slot run only every so many steps. */
const STEPS_A_FULL_CHECK = 64;

export interface PaxosLife {
  readonly run: PaxosRun;
  readonly acceptor: AcceptorRecord;
  readonly core: PaxosCore;
  /** A name for this life, unique in the run. */
  readonly life: string;
  /** Called when this life leads at a ballot. */
  readonly led: (ballot: number) => void;
}

export class PaxosWatcher implements CoreWatcher {
  private readonly life: PaxosLife;
  private readonly reads: LifeReads;
  private before: PaxosStepBefore | undefined;
  /** The last ballot at which this life led. Rises. */
  private leadsAt = 0;
  /** The last slot that this life has marked chosen. */
  private marked: number;
  /** The last slot that this life has applied. */
  private applied: number;
  private steps = 0;

  constructor(life: PaxosLife) {
    this.life = life;
    const { run, acceptor, core } = life;
    this.reads = new LifeReads(run, acceptor.place, core);
    this.marked = core.state.slots.trimmedIndex;
    this.applied = this.marked;
  }

  beforeStep(input: Input): void {
    const { acceptor, core } = this.life;
    this.before = beforeStep(core.state);
    if (input.kind === 'durable') acceptor.becameDurable(input.ticket);
    this.reads.beforeStep(input.kind === 'read' ? input.token : undefined);
  }

  drained(effects: readonly Effect[]): void {
    const { run, acceptor, core } = this.life;
    const { state } = core;
    if (this.before !== undefined) assertStep(this.before, state);
    this.before = undefined;
    if (state.role.kind === 'leader' && state.promised !== this.leadsAt) {
      noteOpened(run, acceptor, this.life.life, state.promised);
      this.life.led(state.promised);
      this.leadsAt = state.promised;
    }
    for (const effect of effects)
      if (effect.kind === 'write') {
        acceptor.asked(effect.ticket, effect.records);
        if (state.role.kind === 'leader')
          for (const record of effect.records)
            if (record.kind === 'entry' && record.entry.epoch === state.promised) this.proposes(record.entry);
      } else if (effect.kind === 'send') {
        if (effect.after > 0 || tellsOfCommit(effect.message as PaxosMessage))
          sends.set(effect.message, effect);
      } else if (effect.kind === 'restore') this.restores(effect.meta);
    if (state.commitIndex > this.marked) {
      noteMarked(run, acceptor.place, core, this.marked);
      this.marked = state.commitIndex;
    }
    for (const effect of effects)
      if (effect.kind === 'apply')
        this.applied = noteApplied(run, acceptor.place, this.applied, effect.entries);
    this.reads.afterStep(effects);
    if (++this.steps % STEPS_A_FULL_CHECK === 0) assertFullInvariants(state);
  }

  leaves(peerMessage: PeerMessage): void {
    const message = peerMessage as PaxosMessage;
    const { run, acceptor } = this.life;
    const send = sends.get(message);
    // The replica sends the message, so the journal has reported its write durable. The next life must recover it.
    if (send !== undefined && send.after > 0) acceptor.becameDurable(send.after);
    if (send !== undefined && tellsOfCommit(message))
      checkRemovedToldLast(run, acceptor.place, send.to, message.commitIndex);
    switch (message.kind) {
      case 'prepare':
        notePrepareLeaves(acceptor, message.ballot);
        noteOpened(run, acceptor, this.life.life, message.ballot);
        return;
      case 'promise':
        notePromiseSent(acceptor, message.ballot);
        checkPromise(run, acceptor, message, this.marked);
        if (!message.more) run.ballot(message.ballot).promisers |= 1 << acceptor.place;
        return;
      case 'accept':
        for (const entry of message.entries) this.proposes(entry);
        return;
      case 'accepted':
        notePromiseSent(acceptor, message.ballot);
        noteAcknowledgementLeaves(run, acceptor, message);
        return;
      case 'heartbeatReply':
        noteRoundConfirmed(run, acceptor.place, message.ballot, message.readRound);
        return;
      default:
        return;
    }
  }

  private proposes(entry: Entry): void {
    const { run, acceptor } = this.life;
    const record = run.ballot(entry.epoch);
    const hash = valueHash(entry);
    if (noteProposed(record, entry.index, entry.epoch, hash)) return;
    noteStopSlot(run, record, acceptor.place, entry);
    if (entry.kind === 'membership') checkLastChangeIsOver(run, acceptor.place, entry.index);
    checkProposable(run, record, acceptor.place, entry, hash);
  }

  private restores(meta: Extract<Effect, { kind: 'restore' }>['meta']): void {
    const { run, acceptor, core } = this.life;
    checkSnapshot(run, acceptor.place, meta);
    checkKeptAbove(acceptor, core, meta.index);
    this.applied = meta.index;
  }
}

function tellsOfCommit(
  message: PaxosMessage,
): message is Extract<PaxosMessage, { kind: 'accept' | 'heartbeat' | 'commitNotice' }> {
  return message.kind === 'accept' || message.kind === 'heartbeat' || message.kind === 'commitNotice';
}
