/** Tells members apart by all their fields, so that a new field of a core counts by default. Nothing is hashed, so nothing collides. */
import { assert } from '@synod/consensus';
import type { ExploredMember } from './model.ts';

/** Settings, which the scenario and the member's life determine. */
const SETTINGS = ['settings', 'configured', 'limits', 'window'];
/** They change only which objects are shared, or are written before they are read. */
const CACHES = ['slice', 'newestAppend', 'newestAccept', 'hardStateAt'];
const TICKETS = ['ticket', 'lastTicket', 'durableTicket', 'hardStateTicket', 'logTicket', 'ownPromise'];
const [BEGIN, END, FUNCTION] = [Symbol(), Symbol(), Symbol()];

export class Fingerprints {
  private readonly codes = new Map<unknown, number>();
  private readonly skipped: ReadonlySet<string>;
  private readonly tickets: ReadonlySet<string>;

  /** Cores only raise and compare tickets, so `relativeTickets` counts them from the last durable one. */
  constructor(reductions: { readonly skipCaches: boolean; readonly relativeTickets: boolean }) {
    this.skipped = new Set(reductions.skipCaches ? [...SETTINGS, ...CACHES] : []);
    this.tickets = new Set(reductions.relativeTickets ? TICKETS : []);
  }

  of(member: ExploredMember): string {
    const contents = member.contents();
    const codes: number[] = [];
    this.walk(contents, contents.durableTicket, codes);
    return String.fromCharCode(...codes);
  }

  /** Keeps the order of maps and sets, because cores depend on it. */
  private walk(value: unknown, durableTicket: number, codes: number[]): void {
    if (typeof value !== 'object' || value === null) {
      codes.push(this.codeOf(typeof value === 'function' ? FUNCTION : value));
      return;
    }
    codes.push(this.codeOf(BEGIN));
    if (Array.isArray(value)) {
      // The blocks of a log are mostly empty.
      const last = value.findLastIndex((item) => item !== undefined);
      codes.push(this.codeOf(value.length));
      for (let at = 0; at <= last; at++) this.walk(value[at], durableTicket, codes);
    } else if (value instanceof Map || value instanceof Set || value instanceof Uint8Array)
      for (const item of value) this.walk(item, durableTicket, codes);
    else
      for (const name in value) {
        if (this.skipped.has(name)) continue;
        const field: unknown = value[name as never];
        codes.push(this.codeOf(name));
        this.walk(
          this.tickets.has(name) ? Math.max(0, Number(field) - durableTicket) : field,
          durableTicket,
          codes,
        );
      }
    codes.push(this.codeOf(END));
  }

  private codeOf(atom: unknown): number {
    const known = this.codes.get(atom);
    if (known !== undefined) return known;
    assert(this.codes.size < 2 ** 16, 'a code fits into one character');
    return this.codes.set(atom, this.codes.size).size - 1;
  }
}
