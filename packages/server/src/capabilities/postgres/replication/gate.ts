/**
 * The rule that carries the promise: bytes from the primary go to a client only after
 *
 * 1. the log has accepted every change that was visible when they arrived, and
 * 2. a quorum has shown, since the client's request, that no other member has taken over.
 *
 * The rule does not look at SQL. So it holds for cancelled commits, for any `synchronous_commit`, for notifications and
 * for errors that betray a row. Answers pass in order, so each also waits for what the answers before it wait for.
 */

import {
  GATHER_MS,
  OWN_FLUSH_MS,
  QUORUM_WAIT_MS,
  RETRY_FIRST_MS,
} from '@synod/coordination/postgres/limits.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { atTurnEnd } from '@synod/network/timers/turn-end.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import type { WalLookout } from './wal-lookout.ts';

/** False: the bytes must never leave. */
type Verdict = (mayPass: boolean) => void;

export type GateReign = Pick<Reign, 'acceptedLsn' | 'proposedLsn' | 'onAccepted' | 'confirm'>;

export interface Probed {
  readonly lsn: number;
  /** Resolves when the log has what PostgreSQL keeps outside its WAL. Undefined: it has. */
  readonly recorded?: Promise<void> | undefined;
}

/** The reign has outlasted a moment if a quorum confirms a later question, or if the log accepts WAL that was proposed later. */
export interface GateMoment {
  readonly askedQuestions: number;
  readonly proposedLsn: number;
}

interface Held {
  readonly verdict: Verdict;
  readonly since: GateMoment;
  /** What the log must have accepted. A probe may lower it. */
  lsn: number;
}

const UNKNOWN = Number.POSITIVE_INFINITY;

export class AnswerGate {
  /** Without it, every answer needs a probe. */
  lookout: Pick<WalLookout, 'look' | 'endsInCommit'> | undefined;
  private readonly reign: GateReign;
  private readonly probe: () => Promise<Probed>;
  /** In the order in which they pass. */
  private readonly held: Held[] = [];
  /** Those that wait for the next probe. */
  private gathered: Held[] = [];
  /** False at first and after a refusal: no earlier answer waits for what the lookout has seen. */
  private isLookEnough = false;
  /** Questions to a quorum have rising numbers. One is open at a time. `wasShared`: several answers have waited for the last. */
  private readonly questions = { asked: 0, confirmed: 0, isOpen: false, wasShared: false };
  private isProbing = false;
  /** Whether the last gathered answer waits only for a commit, which its session flushes unless `synchronous_commit` is off. */
  private mayFlushItself = false;
  /** Set while the next probe waits for that, or for the WAL of an earlier probe. */
  private gatherTimer: NodeJS.Timeout | undefined;
  private isClosed = false;
  /** When the oldest answer last came closer to passing. */
  private progressAtMs = 0;
  /** When PostgreSQL last answered a probe, and with which position. */
  lastProbe = { atMs: performance.now(), lsn: 0 };
  /** The highest position that an answer has waited for. */
  awaitedLsn = 0;

  constructor(reign: GateReign, probe: () => Promise<Probed>) {
    this.reign = reign;
    this.probe = probe;
    reign.onAccepted.add(() => {
      if (Number.isFinite(this.held[0]?.lsn)) this.progressAtMs = performance.now();
      this.release();
    });
  }

  now(): GateMoment {
    return { askedQuestions: this.questions.asked, proposedLsn: this.reign.proposedLsn };
  }

  /** Call it after `now`, so that the quorum is asked during the query. Under load, later questions and commits serve many answers at once. */
  expectAnswer(): void {
    if (this.held.length === 0 && !this.questions.wasShared) this.ask();
  }

  /** Waits for all WAL that the server has flushed, too. Verdicts come in the order of the calls. */
  hold(verdict: Verdict): void {
    this.add({ verdict, since: this.now(), lsn: UNKNOWN });
  }

  /** For bytes that reveal only what SQL can see. @param since a moment after the request arrived */
  holdAnswer(verdict: Verdict, since: GateMoment): void {
    const lsn = this.lookout?.look() ?? UNKNOWN;
    this.add({ verdict, since, lsn: this.isLookEnough ? lsn : UNKNOWN });
  }

  /** Refuses all that wait if nothing has moved for too long. Returns whether it did. */
  expire(nowMs: number): boolean {
    if (this.held.length === 0 || nowMs - this.progressAtMs < QUORUM_WAIT_MS) return false;
    this.refuseAll();
    return true;
  }

  close(): void {
    this.isClosed = true;
    this.refuseAll();
  }

  private add(answer: Held): void {
    if (this.isClosed) {
      answer.verdict(false);
      return;
    }
    this.isLookEnough = true;
    if (this.held.push(answer) === 1) this.progressAtMs = performance.now();
    if (answer.lsn !== UNKNOWN) this.awaitedLsn = Math.max(this.awaitedLsn, answer.lsn);
    if (!this.isFlushed(answer)) {
      this.gathered.push(answer);
      this.mayFlushItself = answer.lsn !== UNKNOWN && this.lookout?.endsInCommit === true;
    }
    this.release();
  }

  private isFlushed({ lsn }: Held): boolean {
    return lsn <= this.lastProbe.lsn || lsn <= this.reign.proposedLsn;
  }

  /** False if the answer is confirmed, or if WAL that is on its way will confirm it. */
  private needsQuestion({ lsn, since }: Held): boolean {
    return (
      this.questions.confirmed <= since.askedQuestions &&
      Math.max(lsn, this.reign.proposedLsn) <= since.proposedLsn
    );
  }

  private ask(): void {
    const { questions } = this;
    if (this.isClosed || questions.isOpen) return;
    questions.asked++;
    questions.isOpen = true;
    const end = (): void => {
      questions.isOpen = false;
      this.release();
    };
    this.reign.confirm((isConfirmed) => {
      if (!isConfirmed) return void setTimeout(end, RETRY_FIRST_MS);
      questions.confirmed = questions.asked;
      questions.wasShared = this.held.length > 1;
      end();
    });
  }

  private planProbe(): void {
    if (this.isProbing || this.gathered.length === 0) return;
    if (this.gathered.every((answer) => this.isFlushed(answer))) {
      this.gathered = [];
      clearTimeout(this.gatherTimer);
      this.gatherTimer = undefined;
    } else if (this.reign.acceptedLsn < this.lastProbe.lsn)
      this.gatherTimer ??= setTimeout(() => this.beginProbe(), GATHER_MS);
    else if (this.mayFlushItself) this.gatherTimer ??= setTimeout(() => this.beginProbe(), OWN_FLUSH_MS);
    else this.beginProbe();
  }

  private beginProbe(): void {
    clearTimeout(this.gatherTimer);
    this.gatherTimer = undefined;
    this.isProbing = true;
    atTurnEnd(() => void this.runProbe());
  }

  private async runProbe(): Promise<void> {
    const answers = this.gathered;
    this.gathered = [];
    const needsProbe = !answers.every((answer) => this.isFlushed(answer));
    const { lsn, recorded }: Probed = needsProbe ? await this.measure() : { lsn: UNKNOWN };
    this.isProbing = false;
    if (recorded !== undefined) {
      this.planProbe();
      await recorded;
    }
    for (const answer of answers) answer.lsn = Math.min(answer.lsn, lsn);
    this.release();
  }

  private async measure(): Promise<Probed> {
    while (!this.isClosed) {
      try {
        const probed = await this.probe();
        this.lastProbe = { atMs: performance.now(), lsn: probed.lsn };
        this.awaitedLsn = Math.max(this.awaitedLsn, probed.lsn);
        return probed;
      } catch {
        // The primary gives up if `lastProbe` gets too old.
        await sleep(RETRY_FIRST_MS);
      }
    }
    return { lsn: UNKNOWN };
  }

  private mayPass({ lsn, since }: Held): boolean {
    const { acceptedLsn } = this.reign;
    return (
      lsn <= acceptedLsn &&
      (this.questions.confirmed > since.askedQuestions || acceptedLsn > since.proposedLsn)
    );
  }

  private release(): void {
    const { held } = this;
    // One at a time, because a verdict may add an answer.
    while (held[0] !== undefined && this.mayPass(held[0])) {
      this.progressAtMs = performance.now();
      held.shift()?.verdict(true);
    }
    if (held[0] !== undefined && this.needsQuestion(held[0])) this.ask();
    this.planProbe();
  }

  private refuseAll(): void {
    this.isLookEnough = false;
    this.gathered = [];
    for (const { verdict } of this.held.splice(0)) verdict(false);
  }
}
