/**
 * The promises of queues, U1 to U6 in docs/internals/spec/queues.md. It sees each command with its outcome in the order of the log,
 * knows messages by their content, and measures in the world's true time. So it shares no logic with the module.
 */
import { latin1Decode } from '@synod/consensus';
import { INVOCATION_WINDOW_MS } from '@synod/coordination/queues/limits.ts';
import type {
  QueueCommand,
  QueueHide,
  QueueResult,
  QueueSend,
  QueueSettle,
  QueueTake,
  Receipt,
  ReceiptOutcome,
} from '@synod/coordination/queues/queue-commands.ts';
import { require } from '../model/rule-broken.ts';

export interface QueueWorldFacts {
  /** A clock that runs at least as fast as that of every member. */
  readonly fastestMs: () => number;
  readonly orderedQueue: number;
}

interface KnownMessage {
  readonly name: string;
  readonly queue: number;
  readonly strand: number;
  readonly sentMs: number;
  /** By queue: the number under which it was received there. */
  readonly numbers: Map<number, number>;
  /** It was sent again after the window, so there may be two. */
  isExempt: boolean;
  isDone: boolean;
  hiddenUntilMs: number;
  /** Of the latest take. */
  fence: number;
  attempt: string;
  /** How many connections got the answer to that take and did not give it back. */
  holders: number;
}

export class QueuePromises {
  readonly tally = { resent: 0, repeatedTakes: 0, redelivered: 0, deadLetters: 0, givenBack: 0, done: 0 };
  private readonly facts: QueueWorldFacts;
  /** By name, in the order of the log. */
  private readonly messages = new Map<string, KnownMessage>();
  /** By queue and number. */
  private readonly received = new Map<string, KnownMessage>();
  private readonly acknowledged = new Set<string>();
  private readonly resultAt = new Map<number, string>();

  constructor(facts: QueueWorldFacts) {
    this.facts = facts;
  }

  /** The acknowledged messages that no worker has finished. */
  get open(): string[] {
    return [...this.acknowledged].filter((name) => this.messages.get(name)?.isDone !== true);
  }

  sendAcknowledged(name: string): void {
    this.acknowledged.add(name);
  }

  /** A member has applied an entry. @returns whether it is the first */
  agree(index: number, outcome: object): boolean {
    const text = JSON.stringify(outcome);
    const first = this.resultAt.get(index);
    require(first === undefined || first === text, 'U6', () =>
      `entry ${index} gave ${first}, and at another member ${text}`);
    this.resultAt.set(index, text);
    return first === undefined;
  }

  /** @param names those of the messages that the command took */
  applied(command: QueueCommand, result: QueueResult, names: readonly string[]): void {
    if (command.kind === 'send' && result.kind === 'queueSent') this.sent(command);
    if (command.kind === 'take' && result.kind === 'queueTaken') this.taken(command, result.messages, names);
    if (command.kind === 'settle' && result.kind === 'queueReceipts') this.settled(command, result.outcomes);
    if (command.kind === 'hide' && result.kind === 'queueReceipts') this.hidden(command, result.outcomes);
    if (command.kind === 'giveBack')
      for (const receipt of command.receipts) this.givenBack(command.queue, receipt);
  }

  private sent({ queue, messages }: QueueSend): void {
    const nowMs = this.facts.fastestMs();
    for (const { content, strand, delayMs } of messages) {
      const name = latin1Decode(content);
      const known = this.messages.get(name);
      if (known === undefined)
        this.messages.set(name, {
          name,
          queue,
          strand,
          sentMs: nowMs,
          numbers: new Map(),
          isExempt: false,
          isDone: false,
          hiddenUntilMs: nowMs + delayMs,
          fence: 0,
          attempt: '',
          holders: 0,
        });
      else {
        this.tally.resent++;
        known.isExempt ||= nowMs - known.sentMs >= INVOCATION_WINDOW_MS;
      }
    }
  }

  private taken(command: QueueTake, receipts: readonly Receipt[], names: readonly string[]): void {
    for (const [at, receipt] of receipts.entries()) {
      const message = this.messages.get(names[at]!);
      require(message !== undefined, 'U3', () => `${names[at]} was received but never sent`);
      this.received.set(`${command.queue}/${receipt.number}`, message);
      if (message.isExempt) continue;
      this.checkSingle(message, command.queue, receipt);
      if (command.queue === this.facts.orderedQueue) this.checkOrder(message, names.slice(0, at));
      if (receipt.fence === message.fence && command.attempt === message.attempt) this.tally.repeatedTakes++;
      else this.takenAnew(message, command, receipt);
      message.holders++;
      message.hiddenUntilMs = this.facts.fastestMs() + command.hiddenMs;
    }
  }

  private checkSingle({ name, numbers, isDone }: KnownMessage, queue: number, { number }: Receipt): void {
    require((numbers.get(queue) ?? number) === number, 'U3', () => `${name} is twice in queue ${queue}`);
    require(!isDone, 'U3', () => `${name} came back after its deletion`);
    numbers.set(queue, number);
  }

  private checkOrder(message: KnownMessage, before: readonly string[]): void {
    for (const other of this.messages.values()) {
      if (other === message) return;
      const isAhead = other.queue === message.queue && other.strand === message.strand && !other.isDone;
      require(!isAhead || before.includes(other.name), 'U2', () => `${message.name} overtook ${other.name}`);
    }
  }

  private takenAnew(message: KnownMessage, { queue, attempt }: QueueTake, { fence }: Receipt): void {
    const earlyMs = message.hiddenUntilMs - this.facts.fastestMs();
    require(earlyMs <= 0, 'U4', () => `${message.name} was received ${earlyMs} ms early`);
    require(fence > message.fence, 'U5', () =>
      `${message.name} has the fence ${fence} after ${message.fence}`);
    if (message.fence > 0) this.tally[queue === message.queue ? 'redelivered' : 'deadLetters']++;
    message.fence = fence;
    message.attempt = attempt;
    message.holders = 0;
  }

  private settled({ queue, receipts, demand }: QueueSettle, outcomes: readonly ReceiptOutcome[]): void {
    for (const { number, fence } of receipts.filter((_, at) => outcomes[at] === 'done')) {
      const message = this.received.get(`${queue}/${number}`)!;
      require(demand === 'any' || message.isExempt || fence === message.fence, 'U5', () =>
        `an old receipt deleted ${message.name}`);
      message.isDone = true;
      this.tally.done++;
    }
  }

  private hidden({ queue, receipts }: QueueHide, outcomes: readonly ReceiptOutcome[]): void {
    for (const { number, hiddenMs } of receipts.filter((_, at) => outcomes[at] === 'done'))
      this.received.get(`${queue}/${number}`)!.hiddenUntilMs = this.facts.fastestMs() + hiddenMs;
  }

  private givenBack(queue: number, { number, fence }: Receipt): void {
    const message = this.received.get(`${queue}/${number}`)!;
    if (fence !== message.fence || --message.holders > 0) return;
    message.hiddenUntilMs = 0;
    this.tally.givenBack++;
  }
}
