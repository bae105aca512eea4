/** How many messages a part may hand out now: none during a pause, and under a limit what is left of it (U8, U9). */

import { COUNT, type FieldCodec, fieldsOf, listOf } from '@synod/consensus/bytes/fields.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import { rowOf } from '../state/field-codec.ts';
import type { GateRules } from './queue-commands.ts';
import type { StampTime } from './queue-part.ts';
import { FACTS_TABLE, GATE_RULES, GATE_RULES_WITH_RUNNING, rowKey, SECTION } from './queue-rows.ts';

/** Received messages that count against the limit. */
interface Use {
  /** The stamp of a take whose time no tick has told yet. 0: none. */
  readonly awaits: number;
  /** In queue time. */
  readonly endsMs: number;
  readonly count: number;
}

const USES = listOf(fieldsOf<Use>({ awaits: COUNT, endsMs: COUNT, count: COUNT }));
const gateRow = (version: number, rules: FieldCodec<GateRules>) =>
  rowOf(version, fieldsOf<{ rules: GateRules; uses: readonly Use[] }>({ rules, uses: USES }));
const GATE_ROW = gateRow(1, GATE_RULES);
const WITH_RUNNING = 2;
const GATE_ROW_WITH_RUNNING = gateRow(WITH_RUNNING, GATE_RULES_WITH_RUNNING);
/** Uses end together at this many moments of a period, so the row stays small however high the limit is. */
const ENDS_A_PERIOD = 64;

export class ReceiveGate {
  /** Undefined: the gate is open, and has no row. */
  rules: GateRules | undefined;
  /** Oldest first. */
  private uses: readonly Use[];
  private readonly backend: Backend;
  private readonly key: Uint8Array;

  /** @param rows has the gate's row */
  constructor(backend: Backend, queue: number, rows: BackendReader) {
    this.backend = backend;
    this.key = rowKey(SECTION.gates, queue);
    const row = rows.get(FACTS_TABLE, this.key);
    const stored = row && (row[0] === WITH_RUNNING ? GATE_ROW_WITH_RUNNING : GATE_ROW).decode(row);
    this.rules = stored?.rules;
    this.uses = stored?.uses ?? [];
  }

  get runningMax(): number {
    return this.rules?.runningMax ?? Number.POSITIVE_INFINITY;
  }

  get room(): number {
    if (this.rules?.isPaused) return 0;
    if (this.rules?.limit === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(
      0,
      this.uses.reduce((left, { count }) => left - count, this.rules.limit.count),
    );
  }

  get awaitsTick(): boolean {
    return (this.uses.at(-1)?.awaits ?? 0) !== 0;
  }

  /** When there is more room, in queue time. */
  get nextRoomMs(): number {
    const [first] = this.uses;
    return first?.awaits === 0 ? first.endsMs : Number.POSITIVE_INFINITY;
  }

  /** A new period begins with the whole limit. */
  set(rules: GateRules | undefined): void {
    if (rules === undefined && this.rules === undefined) return;
    const isSamePeriod = rules?.limit?.perMs === this.rules?.limit?.perMs;
    this.rules = rules;
    this.keep(isSamePeriod ? this.uses : []);
  }

  pass(count: number, stamp: number): void {
    if (this.rules?.limit !== undefined && count > 0)
      this.keep([...this.uses, { awaits: stamp, endsMs: 0, count }]);
  }

  passTime({ seen, atMs }: StampTime, nowMs: number): void {
    if (this.rules?.limit === undefined || this.uses.length === 0) return;
    const { perMs } = this.rules.limit;
    const stepMs = Math.ceil(perMs / ENDS_A_PERIOD);
    const endsMs = Math.ceil((atMs + perMs) / stepMs) * stepMs;
    const uses: Use[] = [];
    for (const use of this.uses) {
      const last = uses.at(-1);
      if (use.awaits === 0 || use.awaits > seen) uses.push(use);
      else if (last?.endsMs === endsMs) uses[uses.length - 1] = { ...last, count: last.count + use.count };
      else uses.push({ awaits: 0, endsMs, count: use.count });
    }
    this.keep(uses.filter((use) => use.awaits !== 0 || use.endsMs > nowMs));
  }

  private keep(uses: readonly Use[]): void {
    const { rules } = this;
    this.uses = uses;
    const row = rules?.runningMax === undefined ? GATE_ROW : GATE_ROW_WITH_RUNNING;
    if (rules === undefined) this.backend.remove(FACTS_TABLE, this.key);
    else this.backend.put(FACTS_TABLE, this.key, row.encode({ rules, uses }));
  }
}
