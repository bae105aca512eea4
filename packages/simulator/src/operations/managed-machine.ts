/** A machine of a managed cluster. It wires the production code for settings, secrets and recovery as the server does. */

import {
  type ConsensusCore,
  type Entry,
  GROUP_ZERO,
  type GroupNumber,
  groupNumber,
  type Lane,
  latin1Decode,
  latin1Encode,
  type MemberId,
  type RecoveredLog,
  readJournal,
  simpleMembership,
} from '@synod/consensus';
import { SNAPSHOT_DIRECTORY } from '@synod/consensus/replica/snapshot-files.ts';
import {
  beginEmptyAt,
  type ConnectedOutputs,
  type CoordinationMachine,
  type CoordinationMember,
  type CoordinationMemberParts,
  DEFAULT_LEADER_RANK,
} from '@synod/coordination';
import { askForRole } from '@synod/coordination/control/managed/admission.ts';
import type { AutopilotSettings } from '@synod/coordination/control/managed/autopilot.ts';
import type { StartProof } from '@synod/coordination/control/managed/restart-turn.ts';
import { RollingSettings, settingsOfStart } from '@synod/coordination/control/managed/rolling-settings.ts';
import type { OwnAccount } from '@synod/coordination/control/ports.ts';
import type { RecoveryCoordinator } from '@synod/coordination/control/recovery/coordinator.ts';
import { MemberRecovery } from '@synod/coordination/control/recovery/member-recovery.ts';
import type { RecoveryPorts } from '@synod/coordination/control/recovery/own-copies.ts';
import type { GroupIdentity, RecoveryFacts } from '@synod/coordination/control/recovery/recovery-record.ts';
import type { Sealing } from '@synod/coordination/control/rotation/member-keys.ts';
import { CAPABILITY_FINDINGS } from '@synod/coordination/control/survey.ts';
import {
  type ClusterSettings,
  type ClusterSetup,
  setupModule,
} from '@synod/coordination/setup/setup-module.ts';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import { PilotingMember } from '../autopilot/piloting-member.ts';
import { NO_WATCHER } from '../checkers/protocol-under-test.ts';
import { WatchedCore } from '../checkers/watched-core.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { isWorldFailure } from '../model/rule-broken.ts';
import type { HostedWorld, HostingMember } from '../placement/hosting-member.ts';
import { removeFiles } from '../placement/simulated-copy.ts';
import type { Lineage } from './lineage.ts';
import { FIRST_AUTHORITY, MachineSecrets, trustEachOther } from './machine-secrets.ts';
import type { OperationMutant } from './operation-mutants.ts';

export interface ManagedWorld extends HostedWorld {
  readonly hosts: readonly ManagedMachine[];
  /** Of group 0. */
  readonly lineage: Lineage;
  /** Undefined: nobody rotates the secrets in this world. */
  readonly sealing: Sealing | undefined;
  /** A machine is about to apply these entries of group 0. */
  applying(machine: ManagedMachine, entries: readonly Entry[]): void;
  /** A machine is about to store these facts. */
  recording(machine: ManagedMachine, facts: RecoveryFacts): void;
  /** A machine stops in order to take new settings. */
  restarting(machine: ManagedMachine): void;
}

export interface Release {
  readonly name: string;
  readonly fault: 'crashes' | 'losesDatabase' | undefined;
}

/** A capability that needs more than its group, as PostgreSQL does. */
const DATABASE = 'database';
const UPKEEP_MS = 500;
/** A peer that a member refuses as removed stops after this long. */
const REFUSAL_MS = 3_000;

export function firstSetup(settings: ClusterSettings): ClusterSetup {
  return { version: 1, settings, clients: FIRST_AUTHORITY, members: FIRST_AUTHORITY };
}

export class ManagedMachine extends PilotingMember {
  name = `m${this.place}`;
  /** It does not start. */
  isOff = false;
  /** A recovery has gone on without it. */
  isLost = false;
  /** Durable. */
  setup = firstSetup({});
  readonly secrets: MachineSecrets = new MachineSecrets(this);
  release: Release = { name: 'first', fault: undefined };
  /** From its stop for new settings until it serves again. */
  isRestarting = false;
  /** Of the running process, which may have several lives. */
  settings: RollingSettings | undefined;
  /** Of the running life. */
  coordinator: RecoveryCoordinator | undefined;
  private readonly world: () => ManagedWorld;
  /** Durable. */
  private recoveryFacts: RecoveryFacts | undefined;
  /** Durable. */
  private proof: StartProof | undefined;
  private recovery: MemberRecovery | undefined;
  /** Defined from a stop within the process until the next life has opened. */
  private started: (() => void) | undefined;
  private stoppedForRecovery: (() => void) | undefined;
  private isRefused = false;

  constructor(world: () => ManagedWorld, ...parts: ConstructorParameters<typeof SimulatedMember>) {
    super(world, ...parts);
    this.world = world;
  }

  /** The setting `breaks` names a zone, a machine, or `all`. */
  cannotStartWith({ breaks }: ClusterSettings): boolean {
    return breaks !== undefined && ['all', this.zone, this.name].includes(breaks);
  }

  switchOff(): void {
    this.isOff = true;
    this.end({ survival: 0.5 });
    this.endProcess();
    for (const other of this.world().hosts) other.peerUnreachable(this.id);
  }

  switchOn(): void {
    this.isOff = false;
    this.start();
  }

  destroy(): void {
    this.switchOff();
    this.wipe();
  }

  /** Undefined: it has none. */
  journalOf(group: GroupIdentity): RecoveredLog | undefined {
    const found = readJournal(this.journalOptionsOf(group, undefined));
    const state = found.ok ? found.journal.state : undefined;
    return state?.identity && state.log(state.identity);
  }

  /** RC8. Until it restarts, it may replay entries that the group has given up. */
  hasOutdatedJournal(name: string): boolean {
    return this.recoveryFacts?.outdated?.some(({ group }) => group.name === name) === true;
  }

  override start(): void {
    this.leaderRank = this.isWitness ? 0 : DEFAULT_LEADER_RANK;
    if (!this.isOff) super.start();
  }

  override isLinkedTo(other: HostingMember): boolean {
    const peer = other as ManagedMachine;
    return (
      super.isLinkedTo(peer) &&
      trustEachOther(this.setup, peer.setup) &&
      !this.refuses(peer.id) &&
      !peer.refuses(this.id)
    );
  }

  override receive(from: MemberId, lane: Lane, bytes: Uint8Array, group: GroupNumber = GROUP_ZERO): void {
    if (this.life === undefined) return;
    const sender = this.world().hosts.find(({ id }) => id === from);
    if (sender !== undefined && !trustEachOther(this.setup, sender.setup)) return;
    if (sender !== undefined && this.refuses(from)) sender.hearOfRemoval();
    const isGone = this.life.machine.directory.standing(from) === 'gone';
    if (sender === undefined || !(isGone || this.recovery!.ignores(from, group)))
      super.receive(from, lane, bytes, group);
  }

  protected override get facts(): SimulatedMember['facts'] {
    return { ...super.facts, name: this.name };
  }

  protected override get autopilotSettings(): AutopilotSettings {
    const { voters, 'autopilot-dead-after': deadAfterMs } = (this.settings?.seen ?? this.setup).settings;
    return {
      voters: voters === undefined ? undefined : Number(voters),
      deadAfterMs: Number(deadAfterMs ?? 300_000),
      isOn: true,
    };
  }

  protected override describe(): OwnAccount {
    const unserved = this.release.fault === 'losesDatabase' ? [DATABASE] : [];
    return { ...super.describe(), capabilities: [DATABASE], unserved };
  }

  protected override open(machine: CoordinationMachine, outputs: ConnectedOutputs): void {
    const recovery = new MemberRecovery(this.recoveryPorts(machine));
    this.recovery = recovery;
    this.mutant?.recovery?.(recovery, this.settings === undefined);
    this.settings ??= this.beginProcess();
    const { starts } = this;
    const open = (): void => {
      if (this.starts === starts && this.state === 'opening') super.open(machine, outputs);
    };
    this.world().time.watch(recovery.beforeOpening().then(open));
  }

  protected override watched(core: ConsensusCore): ConsensusCore {
    return new WatchedCore(core, NO_WATCHER, (entries) => this.world().applying(this, entries));
  }

  protected override createLife(parts: CoordinationMemberParts): CoordinationMember {
    const recovery = this.recovery!;
    const mayFeed = (): boolean => this.isServing && !recovery.isUnderWay;
    const life = super.createLife({ ...parts, strictReconfiguration: true, mayFeed });
    const { ports } = this.control!;
    this.settings!.attach(ports);
    if (this.world().sealing !== undefined) this.secrets.attach(ports, this.world(), this.mutant);
    ports.members.serve(CAPABILITY_FINDINGS, () => []);
    this.mutant?.control?.(this.control!);
    this.coordinator = recovery.serve({
      ports,
      connectedPeers: () =>
        this.world().hosts.flatMap((other) => (other !== this && this.isLinkedTo(other) ? other.id : [])),
      restart: () => {
        void this.restartInProcess();
        this.stoppedForRecovery?.();
      },
    });
    this.started?.();
    this.started = undefined;
    return life;
  }

  protected override published(): void {
    const { life, control, recovery } = this;
    const serve = (): void => {
      if (this.life !== life) return;
      this.isRestarting = false;
      super.published();
    };
    // The entry is still being applied.
    this.later(0, () => this.world().time.watch(recovery!.beforeServing(control!.ports).then(serve)));
  }

  protected override endLife(): void {
    const isInProcess = this.started !== undefined && this.state === 'up';
    super.endLife();
    this.coordinator = undefined;
    if (!isInProcess) this.endProcess();
  }

  private get mutant(): OperationMutant | undefined {
    return this.around.mutant;
  }

  /** As the handshake does. */
  private refuses(peer: string): boolean {
    return (
      this.life?.machine.directory.standing(peer) === 'gone' ||
      this.recoveryFacts?.lost.includes(peer) === true
    );
  }

  private hearOfRemoval(): void {
    if (this.isRefused) return;
    this.isRefused = true;
    this.around.queue.after(REFUSAL_MS, () => {
      this.isRefused = false;
      this.switchOff();
    });
  }

  private beginProcess(): RollingSettings {
    const { time } = this.world();
    const settings: RollingSettings = new RollingSettings({
      log: this.log,
      proofs: {
        read: () => this.proof,
        write: (proof) => {
          this.proof = proof;
        },
      },
      recorded: () => this.setup,
      record: (setup) => {
        this.setup = setup;
      },
      tryOut: async () => {},
      restart: async (wanted) => {
        this.isRestarting = true;
        this.world().restarting(this);
        begin(this.cannotStartWith(wanted) ? this.setup.settings : wanted);
        await this.restartInProcess();
        return this.cannotStartWith(wanted) ? 'the setting breaks this machine' : undefined;
      },
      isServing: () => this.isServing,
      describe: () => ({ version: this.setup.version, pin: '', conflicts: [] }),
    });
    this.mutant?.settings?.(settings);
    const begin = (wanted: ClusterSettings): void =>
      settings.turns.begin(this.release.name + settingsOfStart(wanted), false);
    begin(this.setup.settings);
    const runtime = this.runtime((delayMs, job) =>
      this.around.queue.after(delayMs, () => this.settings === settings && this.run(job)),
    );
    const follow = () =>
      this.follow(settings).catch((error) => {
        if (isWorldFailure(error)) time.watch(Promise.reject(error));
        throw error;
      });
    new Tasks(runtime, this.log).repeat('follow the setup of the cluster', UPKEEP_MS, follow);
    return settings;
  }

  private endProcess(): void {
    this.settings = undefined;
    this.started = undefined;
    this.isRestarting = false;
  }

  private async follow(settings: RollingSettings): Promise<void> {
    const { control, life } = this;
    const setup = this.isServing ? life!.machine.state(setupModule).setup : undefined;
    if (setup === undefined) return;
    if (this.world().sealing !== undefined) {
      const { keys } = this.secrets;
      await keys.take(setup);
      await keys.usersInGrace(setup);
      if (keys.isOutdated(setup) || this.life !== life) return;
    }
    settings.see(setup);
    // The server's calls fail when a life ends. Here they would never end.
    const ended = new Promise<false>((resolve) => {
      this.stoppedForRecovery = () => resolve(false);
    });
    await Promise.race([settings.turns.watch(control!.ports), ended]);
    if (this.life !== life) return;
    if (life!.service.isLearner)
      await Promise.race([askForRole(control!.ports, this.autopilotSettings.voters), ended]);
    else
      await Promise.race([
        settings.follow(control!, (version) =>
          Promise.race([settings.turns.isTurnForSettings(control!, version), ended]),
        ),
        ended,
      ]);
  }

  /** The world's supervisor starts the next life. Never resolves if the process ends first. */
  private restartInProcess(): Promise<void> {
    return new Promise((resolve) => {
      this.started = resolve;
      this.end(undefined);
      for (const other of this.world().hosts) other.peerUnreachable(this.id);
    });
  }

  private journalOptionsOf(
    { number, founders }: GroupIdentity,
    knownLife: number | undefined,
  ): ReturnType<RecoveryPorts['journalOf']> {
    const { journalOptions, clock } = this;
    const foundingMembership = simpleMembership({ voters: founders as MemberId[], learners: [] });
    const disk = Object.assign(this.disk, { close() {} });
    return {
      ...journalOptions,
      identity: { ...journalOptions.identity, foundingMembership },
      group: groupNumber(number),
      knownLife,
      clock,
      disk,
    };
  }

  private recoveryPorts(machine: CoordinationMachine): RecoveryPorts {
    const { around } = this;
    return {
      self: this.id,
      name: this.name,
      protocol: around.protocol.name,
      machine,
      founders: around.founders,
      store: {
        read: () => this.recoveryFacts,
        write: (facts) => {
          this.world().recording(this, facts);
          this.recoveryFacts = facts;
        },
      },
      log: this.log,
      payloadText: { encode: latin1Decode, decode: latin1Encode },
      journalOf: (group, knownLife) => this.journalOptionsOf(group, knownLife),
      lackOfState: ({ name }) => (this.stores.get(name)?.isStateAwaited ? 'deleted' : undefined),
      deleteState: async ({ name, number }) => {
        this.stores.set(name, { backend: undefined, isStateAwaited: true });
        await removeFiles(this, groupNumber(number), [SNAPSHOT_DIRECTORY]);
      },
      makeDirectory() {},
      beginEmpty: async ({ name }, index) => {
        const backend = this.newBackend();
        beginEmptyAt(backend, index);
        await new Promise((done) => backend.commit(done));
        this.stores.set(name, { backend, isStateAwaited: false });
      },
    };
  }
}
