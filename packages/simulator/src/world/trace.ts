/**
 * Hashes everything that happens in a world. Two runs with the same hash did the same things in the same order. A listener also
 * gets the events as text, which is no part of the hash.
 */

/** Whom an event concerns. A fault or a step of the operator concerns everybody, and has neither field. */
export interface TraceSubject {
  /** Their places. */
  readonly members?: readonly number[];
  /** Its name, or GROUP_ZERO_NAME. */
  readonly group?: string;
}

export const GROUP_ZERO_NAME = '0';

export type TraceListener = (atMs: number, text: string, subject: TraceSubject) => void;

/** An event must match every field that is defined. */
export interface TraceFilter {
  readonly members?: readonly number[] | undefined;
  readonly groups?: readonly string[] | undefined;
  readonly fromMs?: number | undefined;
  readonly untilMs?: number | undefined;
}

export class Trace {
  /** By number. Only a listener needs them. */
  readonly groupNames = new Map([[0, GROUP_ZERO_NAME]]);
  private first = 0x811c9dc5;
  private second = 0x1b873593;
  private readonly nowMs: () => number;
  private readonly listener: TraceListener | undefined;

  constructor(nowMs: () => number, listener: TraceListener | undefined) {
    this.nowMs = nowMs;
    this.listener = listener;
  }

  /** True if there is a listener. Check it before making a long text. */
  get hasListener(): boolean {
    return this.listener !== undefined;
  }

  /** Hashes a frequent event as numbers. `say` describes it to a listener. */
  count(a: number, b: number, c: number): void {
    this.mix(a);
    this.mix(b);
    this.mix(c);
  }

  /** Passes a text to the listener without hashing anything. */
  say(text: string, subject: TraceSubject = {}): void {
    this.listener?.(this.nowMs(), text, subject);
  }

  /** Hashes a rare event by its time and its members, and passes the text to the listener. */
  note(text: string, subject: TraceSubject = {}): void {
    this.mix(Math.round(this.nowMs() * 1000) | 0);
    for (const place of subject.members ?? []) this.mix(place);
    this.say(text, subject);
  }

  /** 16 hex digits. */
  digest(): string {
    return hex(this.first) + hex(this.second);
  }

  private mix(value: number): void {
    this.first = Math.imul(this.first ^ value, 0x01000193) ^ (this.first >>> 15);
    this.second = (Math.imul(this.second, 0x9e3779b1) + (value ^ this.first)) | 0;
  }
}

export function filteredTrace(filter: TraceFilter, listener: TraceListener): TraceListener {
  const { members, groups, fromMs = 0, untilMs = Number.POSITIVE_INFINITY } = filter;
  return (atMs, text, subject) => {
    if (atMs < fromMs || atMs > untilMs) return;
    if (members && subject.members && !subject.members.some((place) => members.includes(place))) return;
    if (groups && subject.group !== undefined && !groups.includes(subject.group)) return;
    listener(atMs, text, subject);
  };
}

function hex(value: number): string {
  return (value >>> 0).toString(16).padStart(8, '0');
}
