/** Writes new keys into one group, one at a time, at any member that serves it. Each acknowledged write must be in its lineage. */
import { key, MEMBER_CALLER, NO_LEASE, rangeQuery } from '@synod/coordination';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { Lineage } from './lineage.ts';
import type { ManagedMachine, ManagedWorld } from './managed-machine.ts';

const PAUSE_MS_MAX = 1_500;
/** A member that has crashed never answers. */
const PATIENCE_MS = 4_000;
const LARGE_BYTES = 2_000;
const LARGE_CHANCE = 0.03;

export class GroupWriter {
  /** Undefined: group 0. */
  readonly name: string | undefined;
  answers = 0;
  /** When the last acknowledged write began. */
  workedMs: number;
  isStopped = false;
  private readonly cluster: ManagedWorld & { readonly nowMs: number; readonly serving: ManagedMachine[] };
  private readonly random: SeededRandom;
  private writes = 0;

  constructor(cluster: GroupWriter['cluster'], name: string | undefined, random: SeededRandom) {
    this.cluster = cluster;
    this.name = name;
    this.random = random;
    this.workedMs = cluster.nowMs;
    cluster.time.watch(this.run());
  }

  get title(): string {
    return `group ${this.name ?? 0}`;
  }

  get lineage(): Lineage {
    return this.name === undefined ? this.cluster.lineage : (this.cluster.watchOf(this.name) as Lineage);
  }

  /** The machines that serve the group. */
  get hosts(): ManagedMachine[] {
    const { name, cluster } = this;
    return cluster.serving.filter(
      ({ copies }) => name === undefined || copies.get(name)?.phase === 'serving',
    );
  }

  /** Resolves to whether the write was acknowledged. */
  write(at: ManagedMachine | undefined, isLarge = false): Promise<boolean> {
    const { name, cluster } = this;
    const member = at && !at.isPaused ? at.memberOf(name) : undefined;
    if (member === undefined) return Promise.resolve(false);
    const beganMs = cluster.nowMs;
    const written = key(`${this.writes++}`);
    const value = new Uint8Array(isLarge ? LARGE_BYTES : 1);
    return new Promise((resolve) => {
      const complete = ({ kind }: { readonly kind: string }): void => {
        const isDone = kind !== 'serviceFailure' && kind !== 'failure' && !at!.isLost;
        resolve(isDone);
        if (!isDone) return;
        this.answers++;
        this.workedMs = Math.max(this.workedMs, beganMs);
        const found = this.lineage.machine.range(rangeQuery({ from: written, to: undefined }));
        require(found.kind === 'range' && found.count === 1, 'C4', () =>
          `m${at!.place} acknowledges a write that ${this.title} does not have`);
      };
      member.service.submit(
        {
          module: 'keyspace',
          kind: 'put',
          key: written,
          value,
          lease: NO_LEASE,
          previous: false,
          keepValue: false,
          keepLease: false,
        },
        { complete },
        MEMBER_CALLER,
      );
      void cluster.time.sleep(PATIENCE_MS).then(() => resolve(false));
    });
  }

  private async run(): Promise<void> {
    const { cluster, random } = this;
    while (!this.isStopped) {
      await cluster.time.sleep(random.skewed(20, PAUSE_MS_MAX));
      if (!this.isStopped) await this.write(random.pick(this.hosts), random.chance(LARGE_CHANCE));
    }
  }
}
