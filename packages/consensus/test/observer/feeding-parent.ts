/** The feed of member 2 or of an observer, over ports that a test sets and inspects. */
import type { ConsensusCore, CoreStatus, FeedSource } from '../../src/core/core.ts';
import { Feed, type FeedOptions, type FeedPorts } from '../../src/observer/feed.ts';
import type { FeedMessage, FeedMessageOf } from '../../src/observer/messages.ts';
import { epoch, type LogIndex, logIndex, type MemberId } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import {
  entryAt,
  followOf,
  numberOf,
  type Said,
  TICK_MS,
  TIMEOUT_MS,
  TIMEOUT_TICKS,
} from './made-messages.ts';

export class FeedingParent {
  readonly feed: Feed;
  readonly status = {
    role: 'follower',
    epoch: epoch(2),
    leader: idOf(1),
    appliedIndex: 0,
    commitIndex: 0,
    trimmedIndex: 0,
  } as {
    -readonly [Name in keyof CoreStatus]: CoreStatus[Name];
  };
  readonly patience = { electionTimeoutTicks: TIMEOUT_TICKS, isBacklogged: false };
  generation: number | undefined = 5;
  /** Of every entry. */
  payload = new Uint8Array(1);
  areLinksBacklogged = false;
  /** Linearizable reads that have not ended, oldest first. */
  readonly reads: ((failure: string | undefined) => void)[] = [];
  /** The receivers of running snapshots. */
  readonly transfers: number[] = [];
  wakes = 0;
  private readonly outbox: { readonly to: number; readonly message: FeedMessage }[] = [];

  constructor(options: Partial<FeedOptions> = {}, ports: Partial<FeedPorts> = {}) {
    const { status, transfers } = this;
    const core = {
      id: idOf(2),
      status: () => status,
      entryAt: (index: LogIndex) => entryAt(index, this.payload),
    };
    const send = (to: MemberId, _lane: string, bytes: Uint8Array) =>
      this.outbox.push({ to: numberOf(to), message: this.feed.codec.decode(bytes) as FeedMessage });
    this.feed = new Feed(
      {
        core: core as ConsensusCore,
        transport: { send, queuedBytes: () => 0, isBacklogged: () => this.areLinksBacklogged },
        tickMs: TICK_MS,
        electionTimeoutTicks: TIMEOUT_TICKS,
        patience: this.patience,
        machine: status,
        read: (done) => this.reads.push(done),
        snapshots: {
          send: (to) => transfers.push(numberOf(to)),
          isSendingTo: (to) => transfers.includes(numberOf(to)),
          cancel: (to) =>
            transfers.splice(0, transfers.length, ...transfers.filter((name) => name !== numberOf(to))),
        },
        wake: () => this.wakes++,
        ...ports,
      },
      { zone: 'east', isReluctant: false, generation: () => this.generation, ...options },
    );
  }

  get children(): number[] {
    return this.feed.childIds.map(numberOf);
  }

  /** Makes it an observer. */
  below(path: number[], changes: Partial<FeedSource> = {}): this {
    const ids = path.map(idOf);
    this.status.source = { parent: ids.at(-1), path: ids, ageMs: 0, timeoutMs: TIMEOUT_MS, ...changes };
    return this;
  }

  /** Lets a member confirm that it keeps up. */
  confirmed(): this {
    this.seek(99);
    this.endReads();
    return this;
  }

  endReads(failure?: string): number {
    return this.reads.splice(0).map((done) => done(failure)).length;
  }

  follow(name: number, said?: Said): void {
    this.feed.receive(idOf(name), followOf(said));
  }

  seek(name: number, said?: Said): FeedMessageOf<'offer'> | undefined {
    this.feed.receive(idOf(name), { ...followOf(said), kind: 'seek' });
    return this.take('offer')[0];
  }

  tick(count: number): void {
    for (let tick = 0; tick < count; tick++) this.feed.tick();
  }

  apply(index: number): void {
    this.status.appliedIndex = logIndex(index);
  }

  /** The messages of one kind since the last call. Forgets the others. */
  take<Kind extends FeedMessage['kind']>(kind: Kind): (FeedMessageOf<Kind> & { to: number })[] {
    return this.outbox
      .splice(0)
      .flatMap(({ to, message }) =>
        message.kind === kind ? [{ ...(message as FeedMessageOf<Kind>), to }] : [],
      );
  }

  /** Each message of entries as `child: indexes`. */
  flush(): string[] {
    this.feed.flush();
    return this.take('entries').map(({ to, entries }) => `${to}: ${entries.map(({ index }) => index)}`);
  }
}
