/** Takes one unit to another release, or leaves it on the one that it had. */
import { CallFailure } from '@synod/client/call-failure.ts';
import { mayPass } from '@synod/client/patience.ts';
import { releaseOfVersion, versionOfRelease } from '@synod/dashboard/glance/upgrade.ts';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { durationText } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pollUntil, sleep } from '@synod/runtime/time/waiting.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import {
  isSameProgram,
  type Program,
  releaseOfProgram,
  type SystemdUnit,
  type UnitState,
} from './systemd-unit.ts';
import { lossOf, releaseIn, type UpgradedMember } from './upgraded-member.ts';

export interface SwitchParts {
  readonly unit: SystemdUnit;
  /** Undefined: the unit is an agent's. */
  readonly member: UpgradedMember | undefined;
  readonly patienceMs: number;
  /** It takes no turn, and does not switch back. */
  readonly isForced: boolean;
  readonly tell: (text: string) => void;
}

const POLL_MS = 500;
const FIGURE = /\d[\d,]*(?:\.\d+)?/g;
/** A release must serve for this long. Otherwise one that exits at its first request would pass. */
const SETTLE_MS = 3_000;
/** By default, systemd then kills a process that does not stop. */
const STOP_MS_MAX = 90_000;

export class ReleaseSwitch {
  private readonly parts: SwitchParts;
  private readonly title: string;
  private told = '';

  constructor(parts: SwitchParts) {
    this.parts = parts;
    this.title = parts.member?.name ?? 'The agent';
  }

  /**
   * Resolves to a sentence on the result. Rejects with CommandFailure or CallFailure.
   * @param former where a later rollback goes
   */
  async to(target: Program, former: Program | undefined): Promise<string> {
    const { unit, member, isForced } = this.parts;
    const release = await releaseOfProgram(target);
    const { isReady } = await unit.state();
    const isChange = !isSameProgram(unit.program, target);
    // A member that does not run needs no turn, and its cluster may have no majority.
    const first =
      isReady && !isForced ? await this.persistently(() => member?.firstVerdict()) : await this.look();
    const done = isReady && !isChange ? await this.alreadyOn(release, first) : undefined;
    if (done !== undefined) return done;
    this.refuseIfClosed(release, first);
    try {
      const before = isReady && !isForced ? await this.takeTurn() : first;
      const trouble = await this.restart(target, former, release, before);
      if (trouble === undefined) return `${this.title} runs release ${release}.`;
      const back = isChange ? unit.program : unit.former;
      // A member that was down before may only lack a majority now.
      const isNoWorse = !isReady && !(await unit.state()).isDown;
      const stays = back === undefined || isSameProgram(back, target) || isForced || isNoWorse;
      const outcome = stays ? 'It stays on that release.' : await this.switchBack(back, before);
      throw new CommandFailure(
        EXIT_FAILED,
        `${this.title} does not work with release ${release}. ${outcome}\nThe cause: ${trouble}`,
      );
    } finally {
      await member?.endTurn();
    }
  }

  /**
   * Resolves to a sentence on the result, or to undefined if the process is of another release than the unit's program. That happens
   * when the files or a link were replaced after its start.
   */
  private async alreadyOn(release: string, verdict: HealthVerdict | undefined): Promise<string | undefined> {
    const { unit, member } = this.parts;
    if (this.whyNotOn(release, verdict) !== undefined) return undefined;
    // An observer reports only its cluster version, and an agent nothing.
    const isReported = verdict !== undefined && releaseIn(verdict, this.title) !== undefined;
    const version = isReported ? undefined : await this.persistently(() => member?.observerVersion());
    if (version !== undefined && version !== versionOfRelease(release)) return undefined;
    const doubt = isReported
      ? ''
      : ` If its files were replaced after its start, run \`systemctl restart ${unit.name}\`.`;
    const trouble = verdict && lossOf(this.title, undefined, verdict);
    return `${this.title} runs release ${release} already.${doubt}${trouble ? ` But \`synod health\` says: ${trouble}` : ''}`;
  }

  /** Resolves to a sentence on the result. */
  private async switchBack(back: Program, before: HealthVerdict | undefined): Promise<string> {
    try {
      const release = await releaseOfProgram(back);
      this.refuseIfClosed(release, await this.look());
      await this.confirmTurn();
      const trouble = await this.restart(back, this.parts.unit.former, release, before);
      return `It is back on release ${release}${trouble === undefined ? '.' : `, and fails there too: ${trouble}`}`;
    } catch (error) {
      if (!(error instanceof CommandFailure || error instanceof CallFailure)) throw error;
      return `It could not be switched back: ${error.message}.`;
    }
  }

  private refuseIfClosed(release: string, verdict: HealthVerdict | undefined): void {
    const clusterVersion = verdict?.upgrade?.clusterVersion ?? 0;
    if (versionOfRelease(release) < clusterVersion)
      throw new CommandFailure(
        EXIT_FAILED,
        `there is no way back to release ${release}. The cluster version has risen to ${clusterVersion}, so the data needs release ${releaseOfVersion(clusterVersion)} or later. To go back, restore a backup from before the rise with --backup ID. \`synod backup list\` shows which release each one needs`,
      );
  }

  /** Resolves to the verdict at the beginning of the turn. */
  private async takeTurn(): Promise<HealthVerdict | undefined> {
    const { member } = this.parts;
    if (member === undefined) return undefined;
    for (; ; await sleep(POLL_MS * (1 + Math.random()))) {
      const reason = await this.persistently(() => member.takeTurn());
      if (reason === undefined) return await this.persistently(() => member.verdict());
      this.tell(`Waiting: ${reason}`);
    }
  }

  /** Another member may have failed during this one's turn. But a cluster that does not answer may need the switch back. */
  private async confirmTurn(): Promise<void> {
    const { unit, member, patienceMs } = this.parts;
    const hasTurn = async () => {
      const reason = (await unit.state()).isReady && (await member?.takeTurn().catch(ignoreFailedCall));
      if (reason) this.tell(`Waiting to switch back: ${reason}`);
      return !reason;
    };
    await pollUntil(hasTurn, { everyMs: POLL_MS, timeoutMs: patienceMs });
  }

  /** Resolves to undefined once the unit serves all that it served, or else to the reason. */
  private async restart(
    program: Program,
    former: Program | undefined,
    release: string,
    before: HealthVerdict | undefined,
  ): Promise<string | undefined> {
    const { unit, patienceMs } = this.parts;
    this.tell(`Restarting ${unit.name} with release ${release}.`);
    const last = await unit.restartWith(program, former);
    const starts = new Set<string>();
    const progress = new Progress();
    for (let troubledMs = performance.now(); ; await sleep(POLL_MS)) {
      const state = await unit.state();
      const isNew = state.invocation !== last && state.invocation !== '';
      if (isNew) starts.add(state.invocation);
      // A unit with a short RestartSec is never seen down. One further start may be systemd's own, just before ours.
      if (isNew && (state.isDown || starts.size > 2)) return await this.withLog('it has exited.', state);
      const isUp = isNew && state.isReady;
      const verdict = isUp ? await this.look() : undefined;
      const trouble = isUp
        ? (this.whyNotOn(release, verdict) ?? (verdict && lossOf(this.title, before, verdict)))
        : `it ${isNew ? 'is not ready' : 'has not stopped'}.`;
      if (trouble === undefined && performance.now() - troubledMs >= SETTLE_MS) return undefined;
      if (trouble === undefined) continue;
      troubledMs = performance.now();
      this.tell(`Waiting: ${trouble}`);
      if (progress.idleMs(trouble) > patienceMs + (isNew ? 0 : STOP_MS_MAX))
        return await this.withLog(`for ${durationText(patienceMs / 1_000)} (--patience), ${trouble}`, state);
    }
  }

  private whyNotOn(release: string, verdict: HealthVerdict | undefined): string | undefined {
    if (this.parts.member === undefined) return undefined;
    if (verdict === undefined) return 'the cluster does not answer.';
    const isMember = verdict.members?.some(({ name }) => name === this.title);
    const runs = isMember ? releaseIn(verdict, this.title) : release;
    if (runs === release) return undefined;
    return runs === undefined ? 'it does not answer the other members.' : `it reports release ${runs}.`;
  }

  private async withLog(trouble: string, state: UnitState): Promise<string> {
    const { unit } = this.parts;
    const log = await unit.logOf(state);
    return `${trouble} ${log === '' ? `See \`journalctl --unit ${unit.name}\`.` : `Its log ends with:\n${log}`}`;
  }

  /** Undefined: the cluster does not answer. */
  private async look(): Promise<HealthVerdict | undefined> {
    return await this.parts.member?.verdict().catch(ignoreFailedCall);
  }

  /** Outlasts restarts of other members, and elections. */
  private async persistently<Result>(ask: () => Promise<Result> | Result): Promise<Result> {
    for (const endMs = performance.now() + this.parts.patienceMs; ; await sleep(POLL_MS))
      try {
        return await ask();
      } catch (error) {
        const isFull = error instanceof CallFailure && error.status.code === STATUS.resourceExhausted;
        if (!isFull && !mayPass(error)) throw error;
        const trouble = `the cluster does not ${isFull ? 'take writes' : 'answer'} (${error.message})`;
        if (performance.now() > endMs)
          throw new CommandFailure(
            EXIT_FAILED,
            `nothing was changed, because ${trouble}. Check the endpoints and \`synod health\`. If this release is the cure, add --force, on one machine at a time`,
          );
        this.tell(`Waiting: ${trouble}.`);
      }
  }

  private tell(text: string): void {
    if (text !== this.told) this.parts.tell(text);
    this.told = text;
  }
}

function ignoreFailedCall(error: unknown): undefined {
  if (!(error instanceof CallFailure)) throw error;
  return undefined;
}

/** A member makes progress while it reaches new stages, or the figure of its stage falls: the entries or the bytes that are left. */
class Progress {
  private readonly lowest = new Map<string, number>();
  private sinceMs = performance.now();

  idleMs(trouble: string): number {
    const stage = trouble.replace(FIGURE, '');
    const figure = Number(trouble.match(FIGURE)?.at(-1)?.replaceAll(',', '') ?? 0);
    if (figure < (this.lowest.get(stage) ?? Number.POSITIVE_INFINITY)) {
      this.lowest.set(stage, figure);
      this.sinceMs = performance.now();
    }
    return performance.now() - this.sinceMs;
  }
}
