/** Correct machines of both kinds, from which the tests derive faulty ones. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { ApplyContext, CommittedCommand } from '../../src/machine/state-machines.ts';
import type { CommandRandom } from '../../src/simulation/testing.ts';

export interface Order {
  /** `swap` is new in version 2. */
  readonly kind: 'move' | 'swap';
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

export function move(random: CommandRandom): Order {
  return { kind: 'move', from: random.below(3), to: random.below(3), amount: random.below(60) };
}

export function moveOrSwap(random: CommandRandom): Order {
  return { ...move(random), kind: random.chance(0.2) ? 'swap' : 'move' };
}

class Accounts {
  readonly machineVersion: number;
  state = { balances: [100, 100, 100], receipts: 0, stamp: 0 };

  constructor(machineVersion = 1) {
    this.machineVersion = machineVersion;
  }

  versionNeeded({ kind }: Order): number {
    return kind === 'swap' && this.machineVersion > 1 ? 2 : 1;
  }

  read(_query: 'all'): Accounts['state'] {
    return this.state;
  }

  protected book({ kind, from, to, amount }: Order, context: ApplyContext): unknown {
    const { balances } = this.state;
    if (kind === 'swap' && this.machineVersion === 1) throw new Error('unknown command');
    if (kind === 'swap') balances.reverse();
    if (balances[from]! < amount) throw new Error('not enough money');
    balances[from]! -= amount;
    balances[to]! += amount;
    this.state.stamp = context.time + context.random() + context.version;
    return { receipt: ++this.state.receipts, left: balances[from] };
  }
}

export function keepsMoney({ state }: Accounts): boolean {
  return state.balances.reduce((sum, balance) => sum + balance) === 300;
}

export class Bank extends Accounts {
  apply(order: Order, context: ApplyContext): unknown {
    return this.book(order, context);
  }

  save(): Partial<Bank['state']> {
    return this.state;
  }

  load(saved: Partial<Bank['state']>): void {
    Object.assign(this.state, saved);
  }
}

export class DiskBank extends Accounts {
  protected file = '';
  protected index = 0;

  open(directory: string): number {
    this.file = join(directory, 'bank.json');
    if (existsSync(this.file)) [this.index, this.state] = JSON.parse(readFileSync(this.file, 'utf8'));
    return this.index;
  }

  applyBatch(batch: readonly CommittedCommand<Order>[]): unknown[] | Promise<unknown[]> {
    return batch.map((committed) => {
      try {
        return this.book(committed.command, committed);
      } catch (error) {
        return error;
      }
    });
  }

  commit(index: number): void {
    this.index = index;
    writeFileSync(this.file, JSON.stringify([index, this.state]));
  }

  snapshot(): Iterable<Uint8Array> {
    return [new Uint8Array(), Buffer.from(JSON.stringify(this.state))];
  }

  /** Until `commit`, the file has the new state with the old index. The contract allows that. */
  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    this.state = JSON.parse(String(await buffer(snapshot)));
    await writeFile(this.file, JSON.stringify([this.index, this.state]));
  }

  stateDigest(): unknown {
    return this.state;
  }
}

/** A store without transactions, which writes each batch with its index. Its commands have a codec. */
export class EagerBank extends DiskBank {
  readonly commandCodec = {
    encode: (order: Order): Uint8Array => Buffer.from(JSON.stringify(order)),
    decode: (bytes: Uint8Array): Order => JSON.parse(Buffer.from(bytes).toString()),
  };

  override applyBatch(batch: readonly CommittedCommand<Order>[]) {
    const results = super.applyBatch(batch);
    this.commit(batch.at(-1)!.index);
    return results;
  }
}
