/**
 * What happens to the jobs of a part, for clients that follow it. A part has a log of events only while somebody renews it,
 * so other queues pay nothing. The log is replicated, and a follower can go on at any member.
 */
import { BYTES, COUNT, fieldsOf, LATIN1, oneOf } from '@synod/consensus/bytes/fields.ts';
import type { Backend } from '../backend/backend.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import { present } from '../state/present.ts';
import { EVENTS_KEPT } from './limits.ts';
import type { StampTime } from './queue-part.ts';
import { FACTS_TABLE, pairKey, rowKey, rowsOf, SECTION, secondOf } from './queue-rows.ts';

export interface LoggedEvent {
  /** `retrying`: an attempt has failed. `failed`: the job became a dead letter. */
  readonly kind: 'progress' | 'done' | 'retrying' | 'failed' | 'expired';
  /** The sender's id. Empty: it has none. */
  readonly id: string;
  readonly messageId: Uint8Array;
  readonly attempt: number;
  /** The progress, the result or the error. Empty: there is none. */
  readonly text: string;
}

/** Durable. */
export interface EventLog {
  /** The stamp of the command that has opened it. A later log of the same queue has a higher one. */
  readonly opened: number;
  /** The number of its oldest event, and the number that the next one gets. */
  first: number;
  next: number;
  bytes: number;
  /** What all logs may take together, as its last `follow` has said. */
  readonly roomBytes: number;
  /** The stamp of a renewal whose time no tick has told yet. 0: none. */
  awaits: number;
  /** When it ends, in queue time. */
  endsMs: number;
}

const EVENT_ROW = rowOf(
  1,
  fieldsOf<LoggedEvent>({
    kind: oneOf<LoggedEvent['kind']>('progress', 'done', 'retrying', 'failed', 'expired'),
    id: LATIN1,
    messageId: BYTES,
    attempt: COUNT,
    text: TEXT,
  }),
);
const LOG_ROW = rowOf(
  1,
  fieldsOf<EventLog>({
    opened: COUNT,
    first: COUNT,
    next: COUNT,
    bytes: COUNT,
    roomBytes: COUNT,
    awaits: COUNT,
    endsMs: COUNT,
  }),
);
/** About what an event takes in the store besides its value. */
const ROW_BYTES = 64;

export class JobEvents {
  /** By queue. The order differs between members. */
  readonly logs = new Map<number, EventLog>();
  private readonly backend: Backend;
  /** The queues whose logs have changed since the last commit. */
  private readonly changed = new Set<number>();

  constructor(backend: Backend) {
    this.backend = backend;
  }

  get awaitsTick(): boolean {
    return [...this.logs.values()].some(({ awaits }) => awaits !== 0);
  }

  get nextExpiryMs(): number {
    return Math.min(...Array.from(this.logs.values(), ({ endsMs }) => endsMs));
  }

  load(): void {
    this.logs.clear();
    this.changed.clear();
    for (const { key, value } of this.backend.scan(FACTS_TABLE, rowsOf(SECTION.eventLogs)))
      this.logs.set(secondOf(key), LOG_ROW.decode(value));
  }

  store(): void {
    for (const queue of this.changed) {
      const log = this.logs.get(queue);
      if (log === undefined) this.backend.remove(FACTS_TABLE, rowKey(SECTION.eventLogs, queue));
      else this.backend.put(FACTS_TABLE, rowKey(SECTION.eventLogs, queue), LOG_ROW.encode(log));
    }
    this.changed.clear();
  }

  /** Opens the queue's log, or renews it. */
  follow(queue: number, stamp: number, roomBytes: number): void {
    const log = this.logs.get(queue) ?? { opened: stamp, first: 0, next: 0, bytes: 0, endsMs: 0 };
    this.logs.set(queue, { ...log, awaits: stamp, roomBytes });
    this.changed.add(queue);
  }

  /** The next ticks remove the log of a deleted queue. */
  drop(queue: number): void {
    const log = this.logs.get(queue);
    if (log === undefined) return;
    Object.assign(log, { awaits: 0, endsMs: 0 });
    this.changed.add(queue);
  }

  /** The queue must have a log. */
  add(queue: number, event: LoggedEvent): void {
    const log = present(this.logs.get(queue), 'only a followed queue has events');
    const row = EVENT_ROW.encode(event);
    this.backend.put(FACTS_TABLE, pairKey(SECTION.events, queue, log.next++), row);
    log.bytes += row.length + ROW_BYTES;
    const bytesMax = Math.min(EVENTS_KEPT.bytes, log.roomBytes / this.logs.size);
    while (log.bytes > bytesMax && log.first < log.next - 1) this.removeFirst(queue, log);
    this.changed.add(queue);
  }

  /** The event with a number that its log has. */
  get(queue: number, number: number): LoggedEvent {
    return EVENT_ROW.decode(this.row(queue, number));
  }

  /** Begins the time of renewals, and removes up to `countMax` events of logs that have ended. @returns how many */
  passTime({ seen, atMs }: StampTime, nowMs: number, countMax: number): number {
    const due = [...this.logs].filter(([, log]) =>
      log.awaits === 0 ? log.endsMs <= nowMs : log.awaits <= seen,
    );
    let count = 0;
    for (const [queue, log] of due.sort(([one], [other]) => one - other)) {
      this.changed.add(queue);
      if (log.awaits !== 0) {
        Object.assign(log, { awaits: 0, endsMs: atMs + EVENTS_KEPT.ms });
        continue;
      }
      for (; count < countMax && log.first < log.next; count++) this.removeFirst(queue, log);
      if (log.first === log.next) this.logs.delete(queue);
    }
    return count;
  }

  private removeFirst(queue: number, log: EventLog): void {
    log.bytes -= this.row(queue, log.first).length + ROW_BYTES;
    this.backend.remove(FACTS_TABLE, pairKey(SECTION.events, queue, log.first++));
  }

  private row(queue: number, number: number): Uint8Array {
    const row = this.backend.get(FACTS_TABLE, pairKey(SECTION.events, queue, number));
    return present(row, 'a log has each event from its first to its last');
  }
}
