/** Keeps writing to every store through all members in turn, and compares the stores with what was acknowledged. */
import { randomBytes, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, until } from '@synod/network/test/until.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import type { Access, Addresses } from '../everything-on.ts';
import { CONSUL_KEYS } from './consul.ts';
import { PUBLISHES, UPLOAD_EVENTS } from './fan-out.ts';
import { FILES } from './files.ts';
import { JOBS } from './jobs.ts';
import { KEYS } from './keys.ts';
import { type AllowedLoss, type Comparison, Ledger } from './ledger.ts';
import { DEAD_LETTERS, MESSAGES } from './messages.ts';
import { ROWS } from './rows.ts';
import { LateSuccess, type Store, type StoreClient } from './store.ts';
import { ZNODES } from './znodes.ts';

export const STORES: readonly Store[] = [KEYS, ZNODES, CONSUL_KEYS, MESSAGES, DEAD_LETTERS, FILES, ROWS];
export const STORES_OF_VERSION_5: readonly Store[] = [JOBS, PUBLISHES, UPLOAD_EVENTS];

export interface LoadOptions {
  /** The members that clients use now. */
  readonly members: () => readonly Addresses[];
  readonly access: Access;
  /** After each write of a store's writer. Default: 20. */
  readonly pauseMs?: number;
}

const SPACE = 'load';
const WRITES_PER_CONNECTION = 25;
const WRITE_TIMEOUT_MS = 10_000;
const READ_TIMEOUT_MS = 90_000;
/** Three attempts, as AWS's SDKs make by default. Each goes to the next member. */
const RETRY_PAUSES_MS = [100, 1_000];
const PATIENCE = { withinMs: 120_000, everyMs: 200 };

export class Load {
  readonly writers: Writer[] = [];
  private readonly options: LoadOptions;

  constructor(options: LoadOptions) {
    this.options = options;
  }

  /** Creates the queues, the bucket and so on. One after the other, because the order decides the groups of the queues. */
  async add(stores: readonly Store[]): Promise<void> {
    for (const store of stores) {
      const writer = new Writer(store, this.options);
      await writer.persistently('prepared', async (client) => client.prepare?.());
      this.writers.push(writer);
    }
  }

  start(): void {
    for (const writer of this.writers) writer.start();
  }

  /** Waits for the writes under way. */
  async stop(): Promise<void> {
    await Promise.all(this.writers.map((writer) => writer.stop()));
  }

  /** Waits until each of these stores has acknowledged so many more writes, divided by its `writeCost`. */
  async progress(count: number, writers = this.writers): Promise<void> {
    await Promise.all(writers.map((writer) => writer.progress(count)));
  }

  /** Reads every store at one member, by default any. The load must be stopped. */
  compare(
    lossOf: (store: Store) => AllowedLoss | undefined = () => undefined,
    at?: Addresses,
  ): Promise<(Comparison & { readonly store: Store })[]> {
    return Promise.all(
      this.writers.map(async (writer) => {
        const { store, ledger } = writer;
        const found = await writer.persistently('read', (client) => client.readAll(ledger.names()), at);
        return { store, ...ledger.compare(found, lossOf(store)) };
      }),
    );
  }
}

/** Has one write under way: it creates, replaces or deletes an item. */
export class Writer {
  readonly store: Store;
  readonly ledger = new Ledger();
  /** The longest time between two acknowledgements while it ran. */
  pauseMsMax = 0;
  /** Of the last write that failed. */
  lastError: unknown;
  /** The errors of each request whose first attempt failed. */
  readonly retried: { readonly errors: unknown[]; isGivenUp: boolean }[] = [];
  private readonly options: LoadOptions;
  /** Only items that are certainly there are written again. */
  private names: string[] = [];
  private nameCount = 0;
  private turn = randomInt(60);
  private isStopped = true;
  private running = Promise.resolve();

  constructor(store: Store, options: LoadOptions) {
    this.store = store;
    this.options = options;
  }

  start(): void {
    if (!this.isStopped) return;
    this.isStopped = false;
    this.names = this.ledger.certainNames();
    this.running = this.run();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
  }

  async progress(count: number): Promise<void> {
    const wanted = this.ledger.acknowledgedCount + count / (this.store.writeCost ?? 1);
    await until(() => this.ledger.acknowledgedCount >= wanted, PATIENCE).catch(() => {
      throw new Error(`${this.store.name} are not written`, { cause: this.lastError });
    });
  }

  /** Repeats `use` on new connections until it succeeds. */
  async persistently<Result>(
    what: string,
    use: (client: StoreClient) => Promise<Result>,
    at?: Addresses,
  ): Promise<Result> {
    const attempt = async () => ({
      result: await this.connected((client) => withTimeout(use(client), READ_TIMEOUT_MS, what), at),
    });
    return (await eventually(`${this.store.name} are ${what}`, attempt, PATIENCE)).result;
  }

  private async connected<Result>(
    use: (client: StoreClient) => Promise<Result>,
    at?: Addresses,
  ): Promise<Result> {
    const members = this.options.members();
    const member = at ?? members[this.turn++ % members.length];
    if (member === undefined) throw new Error('no member runs');
    const client = this.store.open(member, this.options.access, SPACE);
    return use(client).finally(() => client.close());
  }

  private async run(): Promise<void> {
    let lastMs = performance.now();
    let dice = randomInt(4);
    let errors: unknown[] = [];
    const nextRequest = (): void => {
      if (errors.length > 0) this.retried.push({ errors, isGivenUp: errors.length > RETRY_PAUSES_MS.length });
      [dice, errors] = [randomInt(4), []];
    };
    const goesOn = (): boolean => !this.isStopped || errors.length > 0;
    while (goesOn())
      await this.connected(async (client) => {
        for (let count = 0; count < WRITES_PER_CONNECTION && goesOn(); count++) {
          await this.write(client, dice);
          nextRequest();
          this.pauseMsMax = Math.max(this.pauseMsMax, performance.now() - lastMs);
          lastMs = performance.now();
          await sleep((this.options.pauseMs ?? 20) * (this.store.writeCost ?? 1));
        }
      }).catch((error) => {
        if (error instanceof LateSuccess) return nextRequest();
        this.lastError = error;
        const pauseMs = RETRY_PAUSES_MS[errors.push(error) - 1];
        if (pauseMs === undefined) nextRequest();
        return sleep(pauseMs ?? RETRY_PAUSES_MS[0]);
      });
  }

  /** `dice` chooses the kind of write. A retry has the same kind and another item, since a write without an answer may still take effect. */
  private async write(client: StoreClient, dice: number): Promise<void> {
    const timely = <Result>(call: Promise<Result>) => withTimeout(call, WRITE_TIMEOUT_MS, 'a write');
    const anyItem = () => this.names.splice(randomInt(this.names.length || 1), 1)[0];
    if (dice === 0 && (client.take ?? client.delete) !== undefined) {
      const name = client.take === undefined ? anyItem() : await timely(client.take());
      if (name !== undefined) await this.ledger.record(name, undefined, () => timely(client.delete!(name)));
      return;
    }
    const old = dice === 1 && client.replace !== undefined ? anyItem() : undefined;
    const name = old ?? `item-${++this.nameCount}`;
    const value = randomBytes(8 + Math.floor((Math.random() ** 3 * this.store.valueBytesMax) / 2)).toString(
      'hex',
    );
    await this.ledger.record(name, value, () =>
      timely(old === undefined ? client.create(name, value) : client.replace!(name, value)),
    );
    this.names.push(name);
  }
}
