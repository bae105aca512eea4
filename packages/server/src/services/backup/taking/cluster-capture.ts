/** Captures all groups of the cluster in one turn at this member, and gives their bytes step by step. */

import { setMaxListeners } from 'node:events';
import { SPARE_TIME } from '@synod/runtime/time/spare-time.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { releaseVersion } from '../../../base/release/release-version.ts';
import type { BackupShare, BackupUnderWay, CapturedPart } from '../../../host/contract/backup.ts';
import type { RunningCapability } from '../../../host/contract/capability.ts';
import type { Host } from '../../../host/host.ts';
import { BackupProblem } from '../backup-problem.ts';
import type { BegunBackup, FeedStep } from '../repository/backup-feed.ts';
import { MAIN_GROUP } from '../repository/manifest.ts';
import { CAPTURE_POLL_MS, MOMENT_WAIT_MS, OPENING_WAIT_MS, STEP_BYTES } from './limits.ts';
import { catchUpWith, storeObstacle, storePart } from './store-part.ts';

type Shares = readonly (readonly [capability: string, share: BackupShare])[];

export interface CaptureTerms {
  readonly allowsGaps: boolean;
  /** What it is content with for a group that is not open at this member. All members are asked before the next one is. */
  readonly fallback: (typeof FALLBACKS)[number];
}

/** Read once, because an upgrade may replace the files of a running member. */
const RELEASE = releaseVersion();

export const FALLBACKS = ['nothing', 'stored copy', 'gap'] as const;

/** The member lacks some of the data. */
export class LackingData extends BackupProblem {}

export class ClusterCapture implements BackupUnderWay {
  readonly ended: AbortSignal;
  private readonly host: Host;
  private readonly terms: CaptureTerms;
  private readonly gaps = new Set<string>();
  private steps: AsyncGenerator<FeedStep, void, boolean> | undefined;

  constructor(host: Host, terms: CaptureTerms, ended: AbortSignal) {
    this.host = host;
    this.terms = terms;
    this.ended = ended;
    setMaxListeners(0, ended);
  }

  get takesStored(): boolean {
    return this.terms.fallback !== 'nothing';
  }

  lacks(what: string, remedy: string): void {
    if (!this.terms.allowsGaps || (this.terms.fallback !== 'gap' && this.steps === undefined))
      throw new LackingData(
        `the backup would lack ${what}. ${remedy} With --allow-incomplete, \`synod backup create\` saves the rest.`,
      );
    this.gaps.add(what);
  }

  /** Rejects with BackupProblem. */
  async begin(
    capabilities: ReadonlyMap<string, RunningCapability>,
  ): Promise<Omit<BegunBackup, 'session' | 'keptFree'>> {
    const { service, config } = this.host;
    const takenAtMs = this.host.time.nowMs();
    const sharing = [...capabilities].filter(([, { backup }]) => backup !== undefined);
    const shares: Shares = await Promise.all(
      sharing.map(async ([name, capability]) => [name, await capability.backup!(this)] as const),
    );
    const catchingUp = catchUpWith(service);
    if (!this.takesStored) await this.untilOpen(shares, catchingUp);
    const closed = this.missingGroups(shares);
    await Promise.all(shares.map(([, share]) => share.quiet?.()));
    const [hasQuorum, ...lagging] = await Promise.all([
      catchingUp,
      ...shares.map(([, share]) => share.prepare()),
    ]);
    const parts = await this.atOneMoment(shares, closed);
    if (!hasQuorum && parts.isEmpty)
      throw new BackupProblem(`${config.name} has no data yet, and reaches no quorum. Ask another member`);
    this.steps = this.stepsOf(parts.captured);
    return {
      takenAtMs,
      clusterId: service.clusterId,
      consensus: config.protocol,
      release: RELEASE,
      clusterVersion: this.host.clusterVersion(),
      member: config.name,
      revision: parts.revision,
      withoutQuorum: [...(hasQuorum ? [] : [MAIN_GROUP]), ...lagging.flat()],
      parts: parts.captured.map(({ runs, ...head }) => head),
    };
  }

  async next(skips: boolean): Promise<FeedStep> {
    const step = await this.steps?.next(skips);
    if (step?.done !== false) throw new BackupProblem('the backup has no further part');
    return step.value;
  }

  /** Ends what the parts are reading. */
  close(): void {
    // Nobody wants the rest, or its error.
    this.steps?.return().catch(() => {});
  }

  /** A member that has just started opens its groups if there is a quorum. */
  private async untilOpen(shares: Shares, hasQuorum: Promise<boolean>): Promise<void> {
    const isOver = async () => this.missingGroups(shares).length === 0 || !(await hasQuorum);
    await pollUntil(isOver, { everyMs: CAPTURE_POLL_MS, timeoutMs: OPENING_WAIT_MS, signal: this.ended });
    this.ended.throwIfAborted();
    for (const name of this.missingGroups(shares)) this.lacksGroup(name);
  }

  private lacksGroup(name: string): void {
    this.lacks(
      `the group ${name}, which is not open at ${this.host.config.name}`,
      'Start all members with the same capabilities, and see `synod health`.',
    );
  }

  private missingGroups(shares: Shares): string[] {
    const open = shares.flatMap(([, share]) => share.groups());
    return this.host.groups.list().flatMap(({ name }) => (open.includes(name) ? [] : name));
  }

  /** @param closed the groups that are not waited for any more */
  private async atOneMoment(shares: Shares, closed: readonly string[]) {
    const { service } = this.host;
    const attempt = async (waitedMs: () => number) => {
      this.ended.throwIfAborted();
      const missing = this.missingGroups(shares);
      const obstacle =
        storeObstacle(MAIN_GROUP, service) ??
        shares.map(([, share]) => share.obstacle()).find((one) => one !== undefined);
      // A group that was founded just now will be open soon.
      const isNew = missing.some((name) => !closed.includes(name));
      if ((obstacle !== undefined || isNew) && waitedMs() <= MOMENT_WAIT_MS) return undefined;
      if (obstacle !== undefined) throw new BackupProblem(`${obstacle}. Try again later`);
      for (const name of missing) this.lacksGroup(name);
      const { isEmpty, ...main } = storePart(MAIN_GROUP, service, this.ended);
      const { revision } = service;
      const ofShares = shares.map(async ([capability, share]) =>
        (await share.capture()).map((part) => ({ ...part, capability })),
      );
      const captured = [{ ...main, capability: '' }, ...(await Promise.all(ofShares)).flat()];
      return { captured, isEmpty, revision };
    };
    return await pollUntil(attempt, { everyMs: CAPTURE_POLL_MS });
  }

  private async *stepsOf(parts: readonly CapturedPart[]): AsyncGenerator<FeedStep, void, boolean> {
    for (const part of parts) {
      for await (const run of part.runs())
        if (!(yield { kind: 'run', stamp: run.stamp })) yield* this.gathered(run.read());
      yield { kind: 'partEnd', gaps: [...this.gaps] };
    }
  }

  private async *gathered(
    pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): AsyncGenerator<FeedStep> {
    const waiting: Uint8Array[] = [];
    let bytes = 0;
    const step = (): FeedStep => ({ kind: 'binary', bytes: Buffer.concat(waiting.splice(0)) });
    for await (const piece of pieces) {
      waiting.push(piece);
      bytes += piece.length;
      await SPARE_TIME.turn();
      if (bytes >= STEP_BYTES) {
        bytes = 0;
        yield step();
      }
      this.ended.throwIfAborted();
    }
    if (bytes > 0) yield step();
  }
}
