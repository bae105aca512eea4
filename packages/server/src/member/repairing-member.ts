/** Runs a member. Starts it again after a repair (docs/internals/spec/repair.md), or when a recovery has given it orders. */
import type { Duplex } from 'node:stream';
import { AssertionFailure } from '@synod/consensus';
import type { Log } from '@synod/runtime/log/log.ts';
import { Damage, Superseded } from '@synod/runtime/start/damage.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { JOIN_PACES } from '@synod/runtime/start/limits.ts';
import type { ListedMember } from '@synod/runtime/transport/cluster-question.ts';
import type { MemberConfig } from '../host/member-config.ts';
import type { RepairParts } from './repair.ts';
import type { MemberTuning, RunningMember } from './running-member.ts';

/** One start of a member. */
export interface MemberLife extends RunningMember {
  readonly identity: MemberIdentity;
  /** Resolves when the member must start again. With a damage that it has found, it ignores its peers. */
  readonly interrupted: Promise<Damage | undefined>;
  /** A peer knows more about this member than its data directory does. */
  disowned(reason: string): void;
}

/** What outlasts the lives in one process. */
export interface RepairHistory {
  readonly repaired: Damage[];
  /** `--force-new-cluster` counts only until a life has started. */
  hasStarted: boolean;
  /** Reads the list of members of the last life that could load its state. Written by that life. */
  members: () => readonly ListedMember[];
}

export interface RepairingMemberParts {
  readonly config: MemberConfig;
  readonly log: Log;
  readonly tuning: MemberTuning;
  /** @throws StartFailure (as a rejection) */
  readonly startLife: (history: RepairHistory) => Promise<MemberLife>;
}

export class RepairingMember implements RunningMember {
  private readonly parts: RepairingMemberParts;
  private readonly history: RepairHistory = { repaired: [], hasStarted: false, members: () => [] };
  private readonly stopping = new AbortController();
  private readonly readiness = Promise.withResolvers<void>();
  private readonly failure = Promise.withResolvers<string>();
  private readonly removal = Promise.withResolvers<string>();
  readonly ready = this.readiness.promise;
  readonly failed = this.failure.promise;
  readonly removed = this.removal.promise;
  /** The latest one. Set by `start`. */
  private life!: MemberLife;
  /** The last change from one life to the next. */
  private restarting: Promise<void> | undefined;

  constructor(parts: RepairingMemberParts) {
    this.parts = parts;
  }

  get clientPorts(): readonly number[] {
    return this.life.clientPorts;
  }

  get peerPorts(): readonly number[] {
    return this.life.peerPorts;
  }

  get httpPorts(): readonly number[] {
    return this.life.httpPorts;
  }

  get metricsPorts(): readonly number[] {
    return this.life.metricsPorts;
  }

  get protocolPorts(): Readonly<Record<string, readonly number[]>> {
    return this.life.protocolPorts;
  }

  get capabilities(): RunningMember['capabilities'] {
    return this.life.capabilities;
  }

  get memberNames(): readonly string[] {
    return this.life.memberNames;
  }

  connect(): Duplex {
    return this.life.connect();
  }

  /** @throws StartFailure (as a rejection) */
  async start(): Promise<void> {
    try {
      this.life = await this.parts.startLife(this.history);
    } catch (error) {
      if (!(error instanceof Damage)) throw error;
      return this.repairAndStart(error);
    }
    this.history.hasStarted = true;
    void this.follow(this.life);
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    if (this.restarting !== undefined) await this.restarting;
    await this.life.stop();
  }

  private async follow(life: MemberLife): Promise<void> {
    void life.ready.then(this.readiness.resolve);
    void life.failed.then(this.failure.resolve);
    let isOver = false;
    void life.removed.then(async (advice) => {
      const { wasReplaced } = await import('./repair.ts');
      const isReplaced = await wasReplaced(life.identity, this.repairParts());
      if (isOver) return;
      if (!isReplaced) this.removal.resolve(advice);
      else
        life.disowned(
          'this member has already been bootstrapped: a repair gave it another id, so its data directory is new or an old copy',
        );
    });
    const damage = await life.interrupted;
    isOver = true;
    if (!this.stopping.signal.aborted) this.restarting = this.restart(damage);
  }

  private async restart(damage: Damage | undefined): Promise<void> {
    try {
      await this.life.stop();
      await (damage === undefined ? this.start() : this.repairAndStart(damage));
    } catch (error) {
      if (error instanceof AssertionFailure) throw error;
      if (!this.stopping.signal.aborted) this.failure.resolve((error as Error).message);
    }
  }

  private async repairAndStart(damage: Damage): Promise<void> {
    const { refusal, repair } = await import('./repair.ts');
    const { repaired } = this.history;
    const { autoRepair, forceNewCluster } = this.parts.config;
    if (damage instanceof Superseded)
      return await repair(damage, this.repairParts()).then(() => this.start());
    if (!autoRepair || forceNewCluster) throw damage;
    if (repaired.some(({ part, group }) => part === damage.part && group === damage.group))
      throw refusal(damage, 'the damage came back after a repair, so check its disk');
    await repair(damage, this.repairParts());
    repaired.push(damage);
    await this.start();
  }

  private repairParts(): RepairParts {
    const { config, log, tuning } = this.parts;
    const stopping = AbortSignal.any([this.stopping.signal, tuning.stopping ?? []].flat());
    return { config, log, members: this.history.members(), paces: tuning.joinPaces ?? JOIN_PACES, stopping };
  }
}
