/** Updates a set as the controller of a StatefulSet does. The release may fail, and a pod may be broken before (MC15, MS6). */
import { isPlainLearner } from '@synod/coordination';
import { BROKEN_AFTER_MS, SetUpdate } from '@synod/coordination/control/managed/set-update.ts';
import { require } from '../model/rule-broken.ts';
import type { ManagedMachine, Release } from './managed-machine.ts';
import type { OperatedCluster } from './operated-cluster.ts';
import { GRACE_MS, type SetPlatform } from './set-platform.ts';

export class RollingUpdate {
  private readonly cluster: OperatedCluster;
  private readonly platform: SetPlatform;
  private readonly machines: readonly ManagedMachine[];
  /** What each pod's process has seen. */
  private readonly lookers = new Map<object, SetUpdate>();
  private readonly terminating = new Set<ManagedMachine>();
  /** The release with which a pod got ready while the others did not serve the database either. It stays ready when they are mended. */
  private readonly excused = new Map<ManagedMachine, Release>();
  private release!: Release;

  constructor(cluster: OperatedCluster, platform: SetPlatform) {
    this.cluster = cluster;
    this.platform = platform;
    this.machines = cluster.listed.filter(({ isOff, state }) => !isOff && state !== 'broken');
  }

  async run(): Promise<void> {
    const { cluster } = this;
    const { random, time } = cluster;
    const fault = random.pick(['crashes', 'losesDatabase', 'losesDatabase', undefined] as const);
    if (fault !== undefined) {
      this.roll(fault);
      for (const endMs = cluster.nowMs + random.between(5_000, GRACE_MS); cluster.nowMs < endMs; this.step())
        await time.sleep(500);
    }
    this.roll(undefined);
    if (fault === undefined && this.pods.length > 0) await this.mend(this.pods[0]!);
    const whoIsLeft = () =>
      this.pods.find((pod) => pod.release !== this.release || this.terminating.has(pod));
    const hasEnded = (): string | undefined => {
      this.step();
      return whoIsLeft() && `the update does not reach m${whoIsLeft()!.place}`;
    };
    await cluster.insist('MS6', hasEnded, 2 * GRACE_MS * this.machines.length);
    // Later operations may bring a removed machine back.
    for (const machine of this.machines) machine.release = this.release;
    cluster.count('setUpdates');
  }

  /** Autopilot may remove a member meanwhile. */
  private get pods(): ManagedMachine[] {
    return this.machines.filter((machine) => this.cluster.factsOf(machine) !== undefined);
  }

  private roll(fault: Release['fault']): void {
    this.release = { name: `${this.cluster.nowMs} ${fault}`, fault };
    this.cluster.note(`rolls out a release that ${fault ?? 'works'}`);
  }

  /** The first pod crashes with its template. It must get the new one before the platform kills a pod that waits for it. */
  private async mend(pod: ManagedMachine): Promise<void> {
    pod.switchOff();
    const isMended = (): string | undefined => {
      this.step();
      return pod.isOff && this.pods.includes(pod) ? `the update does not mend m${pod.place}` : undefined;
    };
    const hasMajority = this.cluster.votersOf(undefined).every((voter) => this.machines.includes(voter));
    if (hasMajority) await this.cluster.insist('MS6', isMended, 3 * BROKEN_AFTER_MS);
  }

  private step(): void {
    const { cluster, pods, terminating } = this;
    const facts = pods.map((pod) => ({
      number: pod.place,
      isUpdated: pod.release === this.release,
      isReady: this.isReady(pod),
      isTerminating: terminating.has(pod),
    }));
    for (const { place, settings } of pods) {
      if (settings === undefined) continue;
      const looker = this.lookers.get(settings) ?? new SetUpdate(place);
      if (!this.lookers.has(settings)) cluster.mutant?.updating?.(looker);
      this.lookers.set(settings, looker);
      for (const number of looker.look(facts, pods.length, cluster.nowMs))
        this.delete(cluster.hosts[number]!);
    }
    const next = facts.findLast(
      ({ isUpdated, isReady, isTerminating }) => !isUpdated || !isReady || isTerminating,
    );
    if (next?.isUpdated === false) this.delete(cluster.hosts[next.number]!);
  }

  /** As `/readyz`. */
  private isReady(pod: ManagedMachine): boolean {
    const { cluster } = this;
    const serves =
      pod.isServing && pod.life?.knownLeader !== undefined && !isPlainLearner(cluster.factsOf(pod)!);
    const isReady = serves && pod.settings!.turns.lost.length === 0;
    const sound = cluster.votersOf(undefined).filter((voter) => voter !== pod);
    const areOthersSound = sound.length > 1 && sound.every(({ release }) => release.fault === undefined);
    if (isReady && !areOthersSound) this.excused.set(pod, pod.release);
    require(!isReady ||
      pod.release.fault === undefined ||
      this.excused.get(pod) === pod.release, 'MC15', () =>
      `m${pod.place} is ready, although its release has lost the database`);
    return isReady;
  }

  private delete(pod: ManagedMachine): void {
    if (this.terminating.has(pod)) return;
    this.terminating.add(pod);
    const replace = async (): Promise<void> => {
      await this.platform.untilMayStop(pod);
      pod.switchOff();
      await this.cluster.time.sleep(this.cluster.random.skewed(100, 5_000));
      pod.release = this.release;
      this.terminating.delete(pod);
      if (pod.release.fault === 'crashes') this.cluster.count('releasesCrashed');
      else pod.switchOn();
    };
    this.cluster.time.watch(replace());
  }
}
