/** A machine with one queue, and short forms of its commands. */
import assert from 'node:assert/strict';
import { assertQueueInvariants } from '../../src/queues/invariants.ts';
import type { NewMessage, QueueCommand, QueueTick, TakenMessage } from '../../src/queues/queue-commands.ts';
import { queuesModule } from '../../src/queues/queues-module.ts';
import { MachineUnderTest } from '../machine/machine-under-test.ts';

export const QUEUES = { module: 'queues', queue: 1 } as const;
export const SETTINGS = { version: 1, isOrdered: false, retentionMs: 1_000_000, delayMs: 0 };
export const MESSAGE: NewMessage = {
  content: new Uint8Array(20),
  strand: 0,
  priority: 0,
  delayMs: 0,
  deduplication: '',
};

export class QueueMachine extends MachineUnderTest {
  constructor({ version = 4, isOrdered = false } = {}) {
    super();
    this.raise(version);
    this.run({ ...QUEUES, kind: 'configure', settings: { ...SETTINGS, isOrdered } });
  }

  raise(version: number): void {
    this.run({ module: 'versions', kind: 'raise', version });
  }

  /** The numbers of the messages that a worker gets in so many receives. It deletes all but the failing ones. */
  work(receives: number, failing: readonly number[], hiddenMs = 0): number[] {
    return Array.from({ length: receives }, () => {
      const receipts = this.take(hiddenMs);
      const { number } = receipts[0]!;
      if (!failing.includes(number)) this.run({ ...QUEUES, kind: 'settle', demand: 'any', receipts });
      this.pass(hiddenMs);
      this.moveByImage(10_000);
      assertQueueInvariants(this.store);
      return number;
    });
  }

  get store() {
    return this.machine.state(queuesModule).store;
  }

  get ready(): number {
    return this.store.parts.get(1)!.counts.ready;
  }

  tickOf(elapsedMs: number, more: Partial<QueueTick> = {}): QueueCommand {
    const { ticks, stamp } = this.store.clock;
    return {
      module: 'queues',
      kind: 'tick',
      follows: ticks,
      elapsedMs,
      seen: stamp,
      seenAgoMs: elapsedMs,
      ...more,
    };
  }

  pass(elapsedMs: number): void {
    this.run(this.tickOf(elapsedMs));
  }

  send(message: Partial<NewMessage> = {}, { count = 1, invocation = '' } = {}): void {
    this.run({
      ...QUEUES,
      kind: 'send',
      invocation,
      messages: new Array(count).fill({ ...MESSAGE, ...message }),
    });
  }

  take(hiddenMs: number): readonly TakenMessage[] {
    const [result] = this.run({
      ...QUEUES,
      kind: 'take',
      attempt: '',
      count: 1,
      hiddenMs,
      wallMs: 1,
      deadLetters: undefined,
    });
    assert.equal(result?.kind, 'queueTaken');
    return result.messages;
  }
}
