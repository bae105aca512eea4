/**
 * PostgreSQL's log as the committed entries make it, by the production rules. Here the entries are commands of group 0.
 * A record of the WAL is one byte, which names the server that wrote it.
 */
import type { Revision, StateModule } from '@synod/coordination';
import {
  decodeEntry,
  EMPTY_STATE,
  stateAfter,
  type WalEntry,
  type WalLogState,
} from '@synod/coordination/postgres/log/log-state.ts';
import { require } from '../model/rule-broken.ts';

export interface WalEntryCommand {
  readonly module: 'postgres';
  readonly kind: 'entry';
  readonly payload: Uint8Array;
}

const TAG = 200;

/** It has no state of its own. A member's state is that of the history at its applied index. */
export const walModule: StateModule<WalEntryCommand, { kind: 'applied'; revision: Revision }> = {
  name: 'postgres',
  tables: [],
  tags: [TAG],
  write(writer, { payload }) {
    writer.u8(TAG);
    writer.bytes(payload);
  },
  read: (reader) => ({ module: 'postgres', kind: 'entry', payload: reader.bytes() }),
  spaceOf: () => 0,
  changesKeys: () => false,
  open: () => ({
    load() {},
    apply: ({ current }) => ({ kind: 'applied', revision: current }),
    refusal: () => undefined,
  }),
};

export class WalHistory {
  /** The state after each entry that had an effect. */
  readonly steps: { readonly index: number; readonly state: WalLogState }[] = [];
  /** The WAL that each database's first base copy holds, by its system id. */
  readonly baseCopies = new Map<string, readonly number[]>();
  state = EMPTY_STATE;
  /** An upgraded database continues the positions of the old one. */
  wal: number[] = [];
  upgrades = 0;
  /** A planted bug may replace it. */
  rule = stateAfter;
  private seed: number[] = [];
  private writers = 0;

  /** The byte with which a server fills its WAL. */
  newWriter(): number {
    return 1 + (this.writers++ % 255);
  }

  apply(index: number, payload: Uint8Array): void {
    const entry = decodeEntry(payload);
    const state = this.rule(this.state, entry);
    if (state === undefined) return;
    this.record(entry);
    this.state = state;
    this.steps.push({ index, state });
  }

  /** Whether the log has exactly these records at its beginning. */
  beginsWith(records: readonly number[]): boolean {
    return records.every((record, lsn) => this.wal[lsn] === record);
  }

  private record({ command, bytes }: WalEntry): void {
    const { wal, seed } = this;
    if (command.kind === 'seed') this.seed = [...seed.slice(0, command.offset), ...bytes];
    else if (command.kind === 'found') {
      this.wal = [];
      this.baseCopies.set(command.database.systemId, seed);
    } else if (command.kind === 'timeline' || command.kind === 'wal') {
      require(command.lsn === wal.length, 'PG3', () =>
        `a primary goes on at ${command.lsn}, and the log has WAL up to ${wal.length}`);
      wal.push(...bytes);
    } else if (command.kind === 'upgrade') {
      require(seed.length === wal.length && this.beginsWith(seed), 'PG15', () =>
        `the upgraded database has ${seed.length} records, and the old one has ${wal.length}`);
      wal.push(...new Uint8Array(command.lsn - wal.length), ...bytes);
      this.baseCopies.set(command.database.systemId, [...wal]);
      this.upgrades++;
    }
  }
}
