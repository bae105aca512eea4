/** What the calls say about the work of applications: jobs, topics, schedules, and the past of files. */
import type { ByteString } from '../text/byte-text.ts';

export interface ShownPage<Row> {
  readonly rows: readonly Row[];
  /** The `from` of the next page. */
  readonly next: string | undefined;
}

/** Something is wrong with an application. `place` has the fields of the address that shows it. */
export interface ShownTrouble {
  readonly tone: 'warn' | 'bad';
  readonly fact: string;
  readonly advice: string;
  readonly place: Readonly<Record<string, string>>;
}

/** As the action DescribeQueues gives it. */
export interface ShownQueue {
  readonly Name: string;
  readonly Ready: number;
  readonly InFlight: number;
  readonly Delayed: number;
  readonly Retrying: number;
  readonly Failed: number;
  readonly DeadLetters: number;
  readonly OldestAgeMs: number;
  readonly DeadLetterQueue?: string | undefined;
  readonly IsPaused: boolean;
  readonly RateLimit?: { readonly Count: number; readonly PeriodMs: number } | undefined;
  readonly Concurrency?: number | undefined;
}

export interface ShownMessage {
  /** The sender's id, or else that of the message. */
  readonly id: string;
  readonly status: 'delayed' | 'ready' | 'inFlight';
  readonly sentUnixMs: number;
  readonly receiveCount: number;
  readonly body: string;
  readonly lastError: string | undefined;
}

export interface JobName {
  readonly queue: string;
  readonly id: string;
}

/** As the action GetJob gives it. */
export interface ShownJob {
  readonly Id: string;
  readonly State: 'delayed' | 'waiting' | 'running' | 'retrying' | 'done' | 'failed' | 'expired';
  readonly Attempts: number;
  readonly SentMs: number;
  readonly Body?: string | undefined;
  readonly Progress?: string | undefined;
  readonly Result?: string | undefined;
  readonly Failures: readonly { readonly Attempt: number; readonly AtMs: number; readonly Error: string }[];
  readonly Rules?: ShownRules | undefined;
}

interface ShownRules {
  readonly Attempts?: number | undefined;
  readonly TimeoutSeconds?: number | undefined;
  readonly BackoffSeconds?: readonly number[] | undefined;
}

/** As the action ListRecurringJobs gives it. */
export interface ShownRecurringJob {
  readonly Id: string;
  readonly Body: string;
  readonly Pattern?: string | undefined;
  readonly TimeZone?: string | undefined;
  readonly EverySeconds?: number | undefined;
  readonly DueMs: number;
}

/** As the action DescribeTopics gives it. */
export interface ShownTopic {
  readonly Name: string;
  readonly Subscriptions: readonly {
    readonly Queue: string;
    readonly QueueExists: boolean;
    readonly IsRaw: boolean;
    readonly FilterPolicy: string | undefined;
    readonly FilterPolicyScope: 'MessageAttributes' | 'MessageBody';
  }[];
}

export interface ShownSchedule {
  /** Begins all its keys. */
  readonly base: ByteString;
  /** With the prefix of its application. */
  readonly name: string;
  /** With the time zone. Empty if its processes store none. */
  readonly pattern: string;
  readonly nextDueMs: number | undefined;
  /** A due time has passed, and no process has taken it. */
  readonly isUnattended: boolean;
  /** Newest first. */
  readonly runs: readonly ShownRun[];
}

export interface ShownRun {
  readonly dueMs: number;
  readonly state: 'waiting' | 'running' | 'done' | 'failed' | 'missed' | 'interrupted';
  readonly isAskedFor: boolean;
  readonly attempt?: number;
  readonly host?: string;
  readonly tookMs?: number | undefined;
  readonly reason?: string;
}

export interface FileName {
  readonly bucket: string;
  readonly key: string;
}

/** In a snapshot, or else at a revision. With neither (empty and 0), it is the present file. */
export interface PastFile extends FileName {
  readonly snapshot: string;
  readonly revision: number;
}

/** It was deleted or replaced, and is there at `revision`. */
export interface ShownTrash {
  readonly key: string;
  readonly isFolder: boolean;
  readonly size: number;
  readonly revision: number;
  readonly removedMs: number;
}

export interface ShownSnapshot {
  readonly name: string;
  readonly createdMs: number;
}
