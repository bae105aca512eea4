/**
 * Injects faults in rounds. After each round the cluster must recover and its members must have the same keys, so a long run
 * fails soon after the cause. A swarm gives each round a few faults and leaves out the rest, because faults can mask each other.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import { ABILITIES, type Ability } from '../cluster/abilities.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { compareKeys } from '../cluster/comparison.ts';
import { untilWhole } from '../cluster/health.ts';
import type { Plan } from '../plan.ts';
import { ITEM_SPACE, REGISTER_SPACE, type Workload } from '../workload/workload.ts';
import { faultsNamed, TRACKS, type Track } from './catalogue.ts';
import type { Fault } from './fault.ts';
import { DESTROY, UPGRADE } from './membership.ts';

export interface Tally {
  tried: number;
  effective: number;
  readonly skipped: boolean;
}

interface Round {
  readonly cluster: Cluster;
  readonly workload: Workload;
  readonly number: number;
  /** No fault begins after this time. */
  readonly endMs: number;
}

const ROUND_MS = 20_000;
/** Network faults begin during this much of a round's destruction. */
const DESTRUCTION_FAULTS_MS = 10_000;
const FAULT_MS = [300, 5_000] as const;
const PAUSE_MS: Readonly<Record<Track, readonly [number, number]>> = {
  network: [0, 3_000],
  members: [0, 1_500],
  maintenance: [1_000, 6_000],
  observers: [3_000, 12_000],
};
/** Observers take the free machines, and the earlier release has none. */
const NOT_WITH_OBSERVERS = ['add-member', 'remove-member', 'upgrade'];
const SWARM_FAULTS_PER_TRACK = 3;
const SWARM_IDLE_TRACK_CHANCE = 0.15;

export class Schedule {
  readonly tallies: Record<string, Tally> = {};
  private readonly plan: Plan;
  private readonly faults = new Set<Fault>();
  private readonly say: (line: string) => void;

  constructor(plan: Plan, abilities: readonly Ability[], say: (line: string) => void) {
    this.plan = plan;
    this.say = say;
    for (const fault of faultsNamed(plan.faults)) {
      if (fault === DESTROY && plan.faults === 'swarm' && !plan.everything) continue;
      const { name, needs } = fault;
      if (plan.observers ? NOT_WITH_OBSERVERS.includes(name) : TRACKS.observers.includes(fault)) continue;
      const skipped = needs !== undefined && !abilities.includes(needs);
      this.tallies[name] = { tried: 0, effective: 0, skipped };
      if (skipped) say(`${name} is skipped: it needs ${ABILITIES[needs].needs}`);
      else this.faults.add(fault);
    }
  }

  /** If so, the upgrade is the first fault of its track. */
  get startsOnRelease(): boolean {
    return this.faults.has(UPGRADE);
  }

  async run(cluster: Cluster, workload: Workload): Promise<void> {
    const lastMs = performance.now() + this.plan.seconds * 1_000;
    // A slow machine gets further rounds until the clients have done enough for the run to count.
    const overtimeMs = lastMs + this.plan.patienceSeconds * 1_000;
    for (let number = 1; performance.now() < (workload.hasEnough() ? lastMs : overtimeMs); number++) {
      const limitMs = performance.now() < lastMs ? lastMs : overtimeMs;
      const lasting = (lengthMs: number): Round => ({
        cluster,
        workload,
        number,
        endMs: Math.min(performance.now() + lengthMs, limitMs),
      });
      if (this.faults.has(DESTROY)) await this.destroy(lasting(DESTRUCTION_FAULTS_MS));
      const round = lasting(ROUND_MS);
      await Promise.all((Object.keys(TRACKS) as Track[]).map((track) => this.runTrack(track, round)));
      await cluster.untilHealthy();
      await untilWhole(cluster);
      await compareKeys(cluster);
      await workload.audit();
      // The trash would keep every blob of the run, and each new member would have more to copy.
      for (const bucket of this.plan.everything ? [ITEM_SPACE, REGISTER_SPACE] : [])
        await cluster.synod(cluster.members[0]!, 'files', 'empty-trash', bucket);
      this.say(`round ${number} is over: ${cluster.members} have recovered and agree`);
    }
  }

  private async destroy(round: Round): Promise<void> {
    const stream = `${this.plan.consensus} destroy ${round.number}`;
    const destruction = this.upgradeOnce(round, stream).then(() => this.inject(DESTROY, round, stream));
    await Promise.all([destruction, this.runTrack('network', round, `${stream} network`)]);
  }

  private async upgradeOnce(round: Round, stream: string): Promise<void> {
    if (!this.startsOnRelease || this.tallies[UPGRADE.name]!.tried > 0) return;
    await this.inject(UPGRADE, round, stream);
    round.workload.useNewFeatures();
  }

  private async runTrack(
    track: Track,
    round: Round,
    stream = `${this.plan.consensus} ${track} ${round.number}`,
  ): Promise<void> {
    const random = new SeededRandom(this.plan.seed, stream);
    const faults = this.choose(track, random);
    if (track === 'members') await this.upgradeOnce(round, stream);
    for (let step = 0; ; step++) {
      // Waiting here keeps lost and damaged data to one member at a time.
      if (track === 'members') await round.cluster.untilHealthy();
      const leftMs = round.endMs - performance.now();
      const pauseMs = faults.length === 0 ? leftMs : random.between(...PAUSE_MS[track]);
      await sleep(Math.max(0, Math.min(pauseMs, leftMs) + 1));
      if (pauseMs >= leftMs) return;
      await this.inject(faults[step % faults.length]!, round, `${stream} ${step}`);
    }
  }

  /** Prefers the faults that were tried least, so that a run reaches all of them. */
  private choose(track: Track, random: SeededRandom): readonly Fault[] {
    const faults = random
      .shuffled(
        TRACKS[track].filter((fault) => this.faults.has(fault) && fault !== UPGRADE && fault !== DESTROY),
      )
      .sort((one, other) => this.tallies[one.name]!.tried - this.tallies[other.name]!.tried);
    if (this.plan.faults !== 'swarm') return faults;
    return random.chance(SWARM_IDLE_TRACK_CHANCE) ? [] : faults.slice(0, SWARM_FAULTS_PER_TRACK);
  }

  private async inject(fault: Fault, { cluster, workload }: Round, stream: string): Promise<void> {
    const random = new SeededRandom(this.plan.seed, stream);
    const durationMs = random.whole(...FAULT_MS);
    const leader = random.chance(0.5) ? await cluster.leader() : undefined;
    const anyone = random.pick(cluster.members);
    const victim = leader ?? anyone;
    const tally = this.tallies[fault.name]!;
    tally.tried++;
    const tookEffect = await fault.run({
      cluster,
      random,
      durationMs,
      victim,
      victims: cluster.members.filter((member) => random.chance(0.2) || member === victim),
      say: (detail, facts) => {
        workload.note({ fault: fault.name, detail, ...facts });
        this.say(`${fault.name}: ${detail}`);
      },
    });
    if (tookEffect) tally.effective++;
    workload.note({ fault: fault.name, detail: tookEffect ? 'healed' : 'had no effect' });
  }
}
