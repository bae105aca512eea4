/** The leader's work for observers: it knows who is present (O7), enrols them, and forgets those that stay away. */
import type { MemberDirectory } from '../../members/member-directory.ts';
import {
  ENDED_LIFE,
  type Enrolment,
  type ObserverCommand,
  type ObserverRoster,
} from '../../observers/observers-module.ts';
import { type ObserverPresence, type ObserverSighting, ROUND_MS } from './sighting.ts';

/** Time for an orphan to find a parent, and for its report to climb the tree. */
const PRESENT_MS = 8 * ROUND_MS;
/** Time for the reboot of a machine. */
const RESTART_MS_MAX = 600_000;

export interface ObserverRegistrarParts {
  readonly roster: ObserverRoster;
  readonly directory: Pick<MemberDirectory, 'list'>;
  readonly nowMs: () => number;
  readonly distanceFactor: () => number;
  readonly submit: (command: ObserverCommand, done: (isDone: boolean) => void) => void;
}

/** One for each leadership, so a new leader forgets nobody early. */
export class ObserverRegistrar implements ObserverPresence {
  private readonly parts: ObserverRegistrarParts;
  private readonly sinceMs: number;
  private readonly seen = new Map<
    string,
    { readonly sighting: ObserverSighting | undefined; readonly atMs: number }
  >();

  constructor(parts: ObserverRegistrarParts) {
    this.parts = parts;
    this.sinceMs = parts.nowMs();
  }

  get sightings(): ObserverSighting[] {
    return [...this.seen.values()].flatMap(({ sighting, atMs }) =>
      sighting && this.isRecent(atMs) ? sighting : [],
    );
  }

  get absent(): string[] {
    return this.parts.roster.list().flatMap(({ id }) => (this.isRecent(this.lastSeenMs(id)) ? [] : id));
  }

  /** The latest cluster version that all present observers understand. 0 until they have had time to report (O8). */
  get version(): number {
    if (this.parts.roster.size > 0 && this.isRecent(this.sinceMs)) return 0;
    return this.sightings.reduce(
      (lowest, { version }) => Math.min(lowest, version),
      Number.POSITIVE_INFINITY,
    );
  }

  /** Whether an observer that may only be restarting has reported an earlier cluster version. */
  hasLatelyHeardBelow(version: number): boolean {
    const sinceMs = this.parts.nowMs() - RESTART_MS_MAX;
    return [...this.seen.values()].some(
      ({ sighting, atMs }) => atMs > sinceMs && sighting && sighting.version < version,
    );
  }

  isPresent(id: string): boolean {
    const seen = this.seen.get(id);
    return seen !== undefined && this.isRecent(seen.atMs);
  }

  saw(id: string, sighting: ObserverSighting | undefined = this.seen.get(id)?.sighting): void {
    this.seen.set(id, { sighting, atMs: this.parts.nowMs() });
  }

  /** A name passes to another id only from an absent observer, which may have lost its disk. */
  enrol(enrolment: Enrolment, done: (answer: 'done' | 'again' | 'nameTaken') => void): void {
    const { roster, directory, submit } = this.parts;
    const { id, name } = enrolment.facts;
    const holder = roster.named(name) ?? enrolment.facts;
    const isHeld =
      holder.id !== id && holder.life !== ENDED_LIFE && this.isRecent(this.lastSeenMs(holder.id));
    this.saw(id);
    if (isHeld || directory.list().some((member) => member.name === name)) done('nameTaken');
    else
      submit({ module: 'observers', kind: 'enrol', enrolment }, (isDone) => done(isDone ? 'done' : 'again'));
  }

  forgetAbsent(): void {
    const { roster, nowMs, submit } = this.parts;
    for (const id of this.seen.keys())
      if (!this.isPresent(id) && roster.observer(id) === undefined) this.seen.delete(id);
    for (const { id, life, keptMs } of roster.list())
      if (nowMs() - this.lastSeenMs(id) > keptMs)
        submit({ module: 'observers', kind: 'forget', id, life }, () => {});
  }

  private lastSeenMs(id: string): number {
    return this.seen.get(id)?.atMs ?? this.sinceMs;
  }

  private isRecent(atMs: number): boolean {
    return this.parts.nowMs() - atMs < PRESENT_MS * this.parts.distanceFactor();
  }
}
