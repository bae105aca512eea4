/** Passes inputs to a core one at a time, and tracks which of its writes are durable and which messages wait for them. */
import type { ConsensusCore } from '../core/core.ts';
import type { Effect, LogRecord } from '../core/effects.ts';
import type { Input } from '../core/inputs.ts';
import type { PeerMessage } from '../core/messages.ts';
import { type LogIndex, logIndex, type MemberId, NO_TICKET, type Ticket } from '../vocabulary/numbers.ts';

export interface CoreStepperPorts {
  readonly core: Pick<ConsensusCore, 'step' | 'drain'>;
  readonly carryOut: (effects: readonly Effect[]) => void;
  /** Called when an input and its effects are finished. */
  readonly stepped: (input: Input) => void;
}

/** Runs inputs one after the other. */
export class CoreStepper {
  private readonly ports: CoreStepperPorts;
  /** Inputs that arrived while another one was running. */
  private readonly waiting: Input[] = [];
  private isBusy = false;
  private isStopped = false;

  constructor(ports: CoreStepperPorts) {
    this.ports = ports;
  }

  /** Carries out the effects that the core had when it was created. */
  begin(): void {
    this.isBusy = true;
    this.ports.carryOut(this.ports.core.drain());
    this.carryOutWaiting();
  }

  /** Runs the input and everything it triggers. If another input is running, queues this one. */
  run(input: Input): void {
    if (this.isStopped) return;
    if (this.isBusy) {
      this.waiting.push(input);
      return;
    }
    this.isBusy = true;
    this.step(input);
    this.carryOutWaiting();
  }

  /** Ignores all further inputs. */
  stop(): void {
    this.isStopped = true;
    this.waiting.length = 0;
  }

  private step(input: Input): void {
    const { core, carryOut, stepped } = this.ports;
    core.step(input);
    carryOut(core.drain());
    stepped(input);
  }

  private carryOutWaiting(): void {
    for (let input = this.waiting.shift(); input !== undefined; input = this.waiting.shift())
      this.step(input);
    this.isBusy = false;
  }
}

/** Tracks which writes are durable, and where the log ended after each. */
export class DurableLog {
  /** The newest durable write. Monotonic. */
  ticket: Ticket = NO_TICKET;
  /** The newest requested write. Monotonic. */
  askedTicket: Ticket = NO_TICKET;
  /** The last index of the durable log. Falls only when Raft cuts the log. */
  index: LogIndex;
  /** The last index after each write that is not durable yet, oldest first. */
  private readonly writes: { readonly ticket: Ticket; readonly lastIndex: LogIndex }[] = [];

  constructor(index: LogIndex) {
    this.index = index;
  }

  /** Returns the last index that the records write, if any. */
  asked(ticket: Ticket, records: readonly LogRecord[]): LogIndex | undefined {
    this.askedTicket = ticket;
    const last = records.findLast((record) => record.kind !== 'hardState');
    if (last === undefined) return undefined;
    const lastIndex = last.kind === 'entry' ? last.entry.index : last.meta.index;
    this.writes.push({ ticket, lastIndex });
    return lastIndex;
  }

  reached(ticket: Ticket): void {
    this.ticket = ticket;
    for (let first = this.writes[0]; first !== undefined && first.ticket <= ticket; first = this.writes[0]) {
      this.index = first.lastIndex;
      this.writes.shift();
    }
  }

  /** A durable snapshot with this index replaced the state. */
  restored(index: LogIndex): void {
    this.index = logIndex(Math.max(this.index, index));
  }
}

interface HeldSend {
  readonly to: MemberId;
  readonly message: PeerMessage;
  readonly after: Ticket;
}

/** Messages that wait for a write to become durable, in order. */
export class HeldSends {
  private held: HeldSend[] = [];

  hold(send: HeldSend): void {
    this.held.push(send);
  }

  /** Sends the messages that waited for `durable` or an earlier write, in order. */
  release(durable: Ticket, send: (to: MemberId, message: PeerMessage) => void): void {
    if (this.held.length === 0) return;
    const all = this.held;
    this.held = [];
    for (const one of all) {
      if (one.after <= durable) send(one.to, one.message);
      else this.held.push(one);
    }
  }

  clear(): void {
    this.held = [];
  }
}
