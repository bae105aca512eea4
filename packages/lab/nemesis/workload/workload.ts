// What the runner and the workload know of each other. `startWorkload` is in start.ts.
import type { Access, Addresses } from '../../harness/everything-on.ts';
import type { Phase } from '../verdict/attendance.ts';
import type { Violation } from '../verdict/findings.ts';

export type { Phase, Violation };

/** Where one member listens for clients. Each address is `host:port`. */
export interface MemberAddresses extends Addresses {
  readonly name: string;
}

/** Each is the name of a bucket and of a table. */
export const REGISTER_SPACE = 'registers';
export const ITEM_SPACE = 'items';

export interface WorkloadOptions {
  readonly seed: number;
  /** Queues, files and PostgreSQL get clients too. */
  readonly everything: boolean;
  readonly access: Access;
  /** An existing directory, which receives the history. */
  readonly directory: string;
  /** Operations a second that all clients together aim for. */
  readonly rate: number;
  /** The current members, running or not. Members come and go, so this is called often. */
  readonly addresses: () => readonly MemberAddresses[];
}

export interface FaultEvent {
  readonly fault: string;
  readonly detail: string;
  /**
   * Pass true before a member's monotonic clock jumps or runs fast, and false once every clock is
   * right again. A lease may end early in between.
   */
  readonly clocksWrong?: boolean;
}

export interface Verdict {
  /** True if there is no violation and no shortfall. */
  readonly passed: boolean;
  /** How many operations were answered and checked against a rule. */
  readonly judged: number;
  /** How many operations got no definite answer. */
  readonly unknown: number;
  /** How many operations succeeded, by client library and phase. */
  readonly succeeded: Readonly<Record<string, Readonly<Record<Phase, number>>>>;
  readonly violations: readonly Violation[];
  /** Why the run does not count: too few operations, an undecided search, a failed read-back. */
  readonly shortfalls: readonly string[];
}

/** A running workload. It starts in the phase `before`. */
export interface Workload {
  enter(phase: Phase): void;
  /** Starts the clients that the previous release cannot serve. Call it once, when no member runs that release. */
  useNewFeatures(): void;
  /** Whether every client has succeeded often enough in this phase. Wait for it before moving on. */
  hasEnough(): boolean;
  /** Why `hasEnough` is false. */
  lacking(): readonly string[];
  /** Writes a fault into the history. */
  note(event: FaultEvent): void;
  /** Compares the items with what was acknowledged. Every member must be running. */
  audit(): Promise<void>;
  /** Resolves at the first violation, so that the runner can stop early. */
  readonly violated: Promise<Violation>;
  /**
   * Stops the clients, reads everything back from every member and judges the rest. Every member
   * must be running. After a violation it skips the read-back and returns at once.
   */
  finish(): Promise<Verdict>;
}
