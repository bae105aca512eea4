/** Items that stay for minutes, so that they outlive the members that first stored them. A ledger judges them. */
import { randomBytes } from 'node:crypto';
import { JOBS } from '../../harness/stores/jobs.ts';
import { Ledger } from '../../harness/stores/ledger.ts';
import type { Store, StoreClient } from '../../harness/stores/store.ts';
import type { Library } from '../verdict/attendance.ts';
import { type Actor, type Driver, inTime } from './actor.ts';
import { ITEM_SPACE } from './workload.ts';

/** About so many items exist, beside those with a write whose outcome is unknown. */
const ITEMS = 100;
const AUDIT_MS = 30_000;
const PAUSE_MS = 600;
const VALUE_BYTES_MAX = 40_000;

export class Items {
  readonly driver: Driver<StoreClient>;
  private readonly store: Store;
  private readonly ledger = new Ledger();
  /** Certainly there, and no write is under way. Only these are written again. */
  private readonly idle: string[] = [];
  private readonly writes = new Set<Promise<unknown>>();
  /** Items that can be neither replaced nor deleted. Only rises. */
  private lastingCount = 0;
  private isHeld = false;
  private judgedCount = 0;

  constructor(store: Store, library: Library) {
    this.store = store;
    this.driver = driverOf(store, library, ITEM_SPACE);
  }

  employ(actor: Actor<StoreClient>): void {
    let proven: StoreClient | undefined;
    actor.repeat(this.store.name, async (worked) => {
      // A store that only grows does so ever more slowly, so that the audits of a long run stay short.
      const slowness = 1 + this.lastingCount / ITEMS;
      await actor.stage.pause(slowness * actor.random.below(PAUSE_MS));
      // Each unanswered write spoils an item for further writes. So a new connection must first show that it works.
      const client = await actor.connect();
      if (client !== proven) await actor.call({ kind: 'prepare' }, prepare);
      proven = client;
      if (this.isHeld || (this.store === JOBS && this.writes.size > 0)) return;
      const write = this.write(actor, { onlyGrows: client.delete === undefined });
      this.writes.add(write);
      await write.finally(() => this.writes.delete(write));
      worked();
    });
  }

  /** Holds the writers, and compares all items at the actor's member with what was acknowledged. */
  async audit(actor: Actor<StoreClient>): Promise<void> {
    const { findings } = actor.stage;
    // Before the first write, the store may not be prepared.
    if (this.ledger.names().length === 0) return;
    this.isHeld = true;
    try {
      await Promise.allSettled(this.writes);
      const found = await inTime((await actor.connect()).readAll(this.ledger.names()), AUDIT_MS);
      const { problems } = this.ledger.compare(found);
      for (const problem of problems)
        findings.violate('kept', `Among the ${this.store.name} that ${actor.name} read, ${problem}`);
      findings.judged += this.ledger.acknowledgedCount - this.judgedCount;
      this.judgedCount = this.ledger.acknowledgedCount;
    } finally {
      this.isHeld = false;
      actor.disconnect();
    }
  }

  private async write(actor: Actor<StoreClient>, { onlyGrows }: { onlyGrows: boolean }): Promise<void> {
    const { random, stage } = actor;
    // A place beyond the end means a new item.
    const [old] = this.idle.splice(random.below(1.5 * ITEMS), 1);
    const name = old ?? `item-${stage.uniqueNumber()}`;
    if (old !== undefined && random.chance(0.5))
      return this.ledger.record(name, undefined, () =>
        actor.call({ kind: 'delete', name }, (client) => client.delete!(name).then(ignore)),
      );
    const value = randomBytes(
      8 + random.below(Math.min(this.store.valueBytesMax, VALUE_BYTES_MAX) / 2),
    ).toString('hex');
    const kind = old === undefined ? 'create' : 'replace';
    await this.ledger.record(name, value, () =>
      actor.call({ kind, name, value: value.slice(0, 16) }, (client) =>
        client[kind]!(name, value).then(ignore),
      ),
    );
    if (onlyGrows) this.lastingCount++;
    else this.idle.push(name);
  }
}

export function driverOf(store: Store, library: Library, space: string): Driver<StoreClient> {
  return {
    library,
    open: ([member], access) => store.open(member!, access, space),
    close: (client) => client.close(),
    isSpent: () => true,
  };
}

/** Creates the bucket or table, unless it exists. */
export const prepare = (client: StoreClient): Promise<void> => client.prepare!().then(ignore);

/** Keeps an answer out of the history. */
function ignore(): void {}
