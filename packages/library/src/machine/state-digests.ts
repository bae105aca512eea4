/**
 * This member's digests of its state: when it takes one, and what follows if the majority has another (RM11). A digest is only evidence.
 * `save` may add a time stamp, and `load` may tidy up. So a member stops only after its digest has proved stable, and has differed again.
 */
import type { Clock } from '@synod/consensus';
import { Digester } from '../values/digest.ts';
import { Fingerprinter, UNKNOWN } from '../values/fingerprint.ts';
import type { ValueRules } from '../values/shapes.ts';
import type { Application } from './application.ts';
import type { ClusterRecord } from './cluster-record.ts';
import type { DigestMatch, ReportedDigests, StateDifference } from './comparison.ts';
import { nextTurn } from './images.ts';
import {
  DIGEST_PAUSE_FACTOR,
  LOAD_TEST_PIECES_MAX,
  PIECE_BYTES,
  REPLAY_DIGEST_PAUSE_FACTOR,
  STABILITY_WAITS_MS,
  YOUNG_STATE_ENTRIES,
} from './limits.ts';

export interface DigestPorts {
  readonly clock: Clock;
  /** Resolves at the first tick after that time, or when the member ends. */
  readonly wait: (milliseconds: number) => Promise<void>;
  /** Digests differ, and no member stops for it. */
  readonly digestsDiffer: (index: number, message: string) => void;
  /** A replay had contradicted the log, and the members have agreed to go on with the replayed state. */
  readonly deviationAccepted: (difference: StateDifference) => void;
}

export const NO_DIGESTS: ReportedDigests = { digest: UNKNOWN };

const REMEDY = 'Give the machine a `stateDigest` that returns only what is equal at all members.';

export class StateDigests {
  /** Where the digest has differed. The member gives no answers until a later digest decides. */
  suspicion: StateDifference | undefined;
  /** The difference may come from an untested `load`. So the member fetches the state instead of stopping, and tests that `load`. */
  isDoubtOfLoad = false;
  private readonly application: Application;
  private readonly record: ClusterRecord;
  private readonly rules: () => ValueRules;
  private readonly ports: DigestPorts;
  /** A command or a member's start came after the last digest. */
  private isOld = true;
  private last = { endedMs: 0, tookMs: 0 };
  /** Whether the last `load` has kept the digest. It counts as exact once the majority has had the same digest. */
  private lastLoad: 'exact' | 'changing' | 'untested' = 'exact';
  /** The digest has proved stable since the suspicion arose. */
  private isTested = false;
  /** Only rises. */
  private isUnstable = false;
  /** The verdicts in a row in which no digest had a majority. */
  private splits = 0;

  constructor(application: Application, record: ClusterRecord, rules: () => ValueRules, ports: DigestPorts) {
    this.application = application;
    this.record = record;
    this.rules = rules;
    this.ports = ports;
  }

  get isDue(): boolean {
    return this.isOld && this.hasAgreedVersion && this.hasPaused(DIGEST_PAUSE_FACTOR);
  }

  get isDueInReplay(): boolean {
    return this.hasPaused(REPLAY_DIGEST_PAUSE_FACTOR);
  }

  /** A later version may keep its state in another form, so only these members compare digests. */
  get hasAgreedVersion(): boolean {
    return this.application.version === this.record.agreedVersion;
  }

  outdate(): void {
    this.isOld = true;
  }

  async take(index: number): Promise<ReportedDigests> {
    const { application, ports } = this;
    const startedMs = ports.clock.nowMs();
    const digest = this.isUnstable ? UNKNOWN : await this.present();
    // The program is told early of what cannot be saved.
    if (!application.isDigestWhole && application.onDisk === undefined && index < YOUNG_STATE_ENTRIES)
      await this.finish(new Digester(await application.save(), this.rules()));
    this.isOld = false;
    this.last = { endedMs: ports.clock.nowMs(), tookMs: ports.clock.nowMs() - startedMs };
    return this.record.hasOlderRelease ? { digest } : { digest: UNKNOWN, graphDigest: digest };
  }

  /** Calls `load`, and notes whether that keeps the digest. A large state is tested only after `isDoubtOfLoad`. */
  async load(saved: unknown): Promise<void> {
    const { application } = this;
    const rules = { classes: application.classes, onLoss: () => undefined };
    const piecesMax = this.isDoubtOfLoad ? Number.POSITIVE_INFINITY : LOAD_TEST_PIECES_MAX;
    const before = application.isDigestWhole && (await this.finish(new Digester(saved, rules), piecesMax));
    await application.load(saved);
    this.isDoubtOfLoad = false;
    if (before === false) this.lastLoad = 'exact';
    else if (before === UNKNOWN) this.lastLoad = 'untested';
    else {
      const after = await this.finish(new Digester(await application.save(), rules));
      this.lastLoad = before === after ? 'exact' : 'changing';
    }
  }

  /** @returns the difference, if this member must stop answering */
  async judge(index: number, match: DigestMatch, isLive: boolean): Promise<StateDifference | undefined> {
    if (match === 'untaken') return undefined;
    if (isLive) this.countSplits(match === 'split', index);
    if (match === 'different') return await this.suspect(index, isLive);
    if (match === 'equal') this.lastLoad = 'exact';
    if (!isLive) return undefined;
    if (this.suspicion !== undefined && !this.isTested) this.ports.deviationAccepted(this.suspicion);
    this.forget();
    return undefined;
  }

  forget(): void {
    this.suspicion = undefined;
    this.isTested = false;
  }

  private async suspect(index: number, isLive: boolean): Promise<StateDifference | undefined> {
    if (isLive && this.isTested) {
      this.isDoubtOfLoad = this.lastLoad === 'untested';
      return this.suspicion;
    }
    this.suspicion ??= { index, what: 'state' };
    if (this.lastLoad === 'changing')
      this.distrust(index, '`load` and `save` may not give back the state that was saved');
    else if (isLive && !(await this.isStable()))
      this.distrust(index, 'it changes without a command, as a time stamp does');
    else this.isTested = isLive;
    return undefined;
  }

  private async isStable(): Promise<boolean> {
    const first = await this.present();
    for (const milliseconds of STABILITY_WAITS_MS) {
      await this.ports.wait(milliseconds);
      if ((await this.present()) !== first) return false;
    }
    return true;
  }

  private distrust(index: number, why: string): void {
    this.isUnstable = true;
    this.forget();
    this.ports.digestsDiffer(
      index,
      `This member's digest of the state differs from the others', but ${why}. Until it is opened again, it compares only the outcomes of commands. ${REMEDY}`,
    );
  }

  /** One split alone may come from a coarse time stamp. */
  private countSplits(isSplit: boolean, index: number): void {
    this.splits = isSplit ? this.splits + 1 : 0;
    if (this.splits === 2)
      this.ports.digestsDiffer(
        index,
        `The members' states have different digests, and no digest has a majority. The members go on, because all outcomes were equal. If \`apply\` uses a clock or chance, the states do differ: take both from its \`context\`. If \`save\` adds facts about the member: ${REMEDY}`,
      );
  }

  private async present(): Promise<number> {
    const value = await this.application.digested();
    if (value === undefined) return UNKNOWN;
    const rules = this.application.isDigestWhole
      ? this.rules()
      : { ...this.rules(), onLoss: () => undefined };
    return await this.finish(new (this.record.hasOlderRelease ? Fingerprinter : Digester)(value, rules));
  }

  private async finish(walk: Pick<Digester, 'next'>, piecesMax = Number.POSITIVE_INFINITY): Promise<number> {
    for (let pieces = 0; pieces < piecesMax; pieces++) {
      const digest = walk.next(PIECE_BYTES);
      if (digest !== undefined) return digest;
      await nextTurn(this.ports.clock);
    }
    return UNKNOWN;
  }

  private hasPaused(factor: number): boolean {
    return this.ports.clock.nowMs() - this.last.endedMs >= factor * this.last.tookMs;
  }
}
