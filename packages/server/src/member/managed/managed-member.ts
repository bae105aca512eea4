/**
 * Runs a member of a managed cluster, and keeps it in step with the cluster's setup: it renews the certificates, writes
 * `admin.env`, asks for its vote, and restarts within its process when the settings change.
 */

import { hash } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import type { StartProof } from '@synod/coordination/control/managed/restart-turn.ts';
import {
  needsRestart,
  RollingSettings,
  settingsOfStart,
} from '@synod/coordination/control/managed/rolling-settings.ts';
import type { MemberControl } from '@synod/coordination/control/member-control.ts';
import type { MemberKeys } from '@synod/coordination/control/rotation/member-keys.ts';
import { listText } from '@synod/coordination/order/list-text.ts';
import {
  type ClusterSettings,
  type ClusterSetup,
  setupModule,
} from '@synod/coordination/setup/setup-module.ts';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { takeDirectories } from '@synod/runtime/start/taken-directories.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { ConfigFailure } from '../../base/flags/config-problem.ts';
import { releaseVersion } from '../../base/release/release-version.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { degraded, type HealthFinding, warning } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { answered } from '../../host/own-calls.ts';
import { read } from '../../host/service-calls.ts';
import { currentPassphrases } from '../../services/access-keys/secret-seal.ts';
import { AUTHORITY_PATH, pinOf } from '../../services/joining/join-token.ts';
import type { MemberTuning, RunningMember } from '../running-member.ts';
import { startMember } from '../start-member.ts';
import { tryAddresses } from '../take-places.ts';
import { expiryOf } from './authority.ts';
import { autopilotSettings } from './cluster-settings.ts';
import { AUTHORITY_WARNING_MS, OWNER_CERTIFICATES_MS, UPKEEP_MS } from './limits.ts';
import {
  conflictsOf,
  equipMachine,
  type ManagedStart,
  managedConfig,
  ownerCertificatesOf,
} from './managed-config.ts';
import { type MemberHome, writeIfChanged } from './member-home.ts';
import { memberKeys, rotationFindings, writeNotices } from './member-secrets.ts';
import { askForMissedSecrets } from './missed-secrets.ts';
import { OwnCertificates } from './own-certificates.ts';
import { OwnerCertificates } from './owner-certificates.ts';
import { type ManagedRole, takeRole } from './roles.ts';
import { adminKey, adminText, secureCluster } from './root-account.ts';

export interface ManagedMemberParts {
  readonly home: MemberHome;
  readonly given: ManagedStart;
  readonly log: Log;
  readonly tuning: MemberTuning;
}

const REJOIN = 'move its data directory away, and run `synod join` with a new token.';
const REJOIN_IN_SET = 'delete its volume or its data directory, and start it again.';

export class ManagedMember {
  private readonly parts: ManagedMemberParts;
  private readonly capabilities: readonly Capability[];
  private readonly certificates: OwnCertificates;
  private readonly ofOwner: OwnerCertificates;
  private readonly readiness = Promise.withResolvers<void>();
  private readonly failure = Promise.withResolvers<string>();
  private readonly removal = Promise.withResolvers<string>();
  /** Resolves when the member serves as a voter, a spare or an observer, and has written `admin.env`. */
  readonly ready = this.readiness.promise;
  readonly failed = this.failure.promise;
  readonly removed = this.removal.promise;
  /** Of the latest start. Defined once the member is ready. */
  host!: Host;
  control!: MemberControl;
  isServing = false;
  readonly settings: RollingSettings;
  private member!: RunningMember;
  private role!: ManagedRole;
  /** Undefined until the first start has its state. */
  private keys: MemberKeys | undefined;
  private readonly tasks: Tasks;
  private restarting: Promise<unknown> | undefined;

  constructor(parts: ManagedMemberParts) {
    const { home, log } = parts;
    this.parts = parts;
    this.capabilities = parts.given.sources.capabilities;
    this.certificates = new OwnCertificates(home);
    this.ofOwner = new OwnerCertificates(home, ownerCertificatesOf(parts.given), log);
    this.tasks = new Tasks(NODE_RUNTIME, log);
    this.settings = new RollingSettings({
      log,
      proofs: { read: () => home.record.proof, write: (proof) => this.keepProof(proof) },
      recorded: () => home.record.setup,
      record: (setup) => this.adopt(setup),
      tryOut: (settings) => this.tryOut(settings),
      restart: (settings) => {
        const restarting = this.restart(settings);
        this.restarting = restarting.catch(({ message }: Error) => this.failure.resolve(message));
        return restarting;
      },
      isServing: () => this.isServing,
      describe: () => ({
        version: this.certificates.setup!.version,
        pin: pinOf(this.certificates.setup!.clients.trusted[0]!),
        conflicts: this.conflicts().map(({ problem, remedy }) => `${problem} ${remedy}`),
      }),
    });
  }

  /** @throws StartFailure (as a rejection) */
  async start(): Promise<void> {
    const { home } = this.parts;
    const lock = takeDirectories({ dataDirectory: home.directory });
    try {
      home.update({});
      this.certificates.renewIfDue();
      this.ofOwner.dropFormer();
      this.noteStart(home.record.setup.settings);
    } catch (error) {
      throw new StartFailure(`its certificates could not be made: ${(error as Error).message}`);
    } finally {
      lock.release();
    }
    this.tasks.repeat('take the owner’s certificates', OWNER_CERTIFICATES_MS, () => this.ofOwner.follow());
    await this.startWith(home.record.setup.settings);
    this.tasks.repeat('renew its certificates', UPKEEP_MS, () => this.renewCertificates());
    this.tasks.repeat('follow the setup of the cluster', UPKEEP_MS, () => this.isServing && this.follow());
    this.tasks.repeat(
      'check what it serves',
      UPKEEP_MS,
      () => this.isServing && this.settings.turns.watch(this.control.ports),
    );
    this.tasks.repeat('run autopilot', UPKEEP_MS, () => this.isServing && this.role.steer());
    this.tasks.repeat(
      'go on with the rotation of secrets',
      UPKEEP_MS,
      () => this.isServing && this.role.rotate(),
    );
    this.tasks.repeat('get the secrets of a rotation that it has missed', UPKEEP_MS, () =>
      this.catchUpWithRotation(async () => currentPassphrases(this.host.config.accessKeyPassphrases)[0]),
    );
  }

  /** As `MemberKeys.catchUp`. */
  async catchUpWithRotation(newestKey: () => Promise<string | undefined>): Promise<void> {
    const { host, control, parts } = this;
    await this.keys?.catchUp(newestKey, (key) =>
      askForMissedSecrets(host, parts.home, control.ports.cluster.machine.directory.list(), key),
    );
  }

  /** Continues the word "it". Undefined: the member serves all that it served before its last change. */
  get loss(): string | undefined {
    const { lost } = this.settings.turns;
    return lost.length === 0 ? undefined : `has not served ${listText(lost)} since its last change`;
  }

  /** As `RunningMember.connect`. */
  connect(): Duplex {
    return this.member.connect();
  }

  async stop(): Promise<void> {
    this.tasks.stop();
    await this.restarting;
    await this.member.stop();
  }

  private async startWith(settings: ClusterSettings): Promise<void> {
    const { home, given, log, tuning } = this.parts;
    const config = managedConfig(home, settings, given);
    const forceNewCluster = config.forceNewCluster && this.member === undefined;
    const isTryingSettings = settings !== home.record.setup.settings;
    this.member = await startMember(
      this.capabilities,
      { ...config, forceNewCluster, isTryingSettings, isManaged: true },
      log,
      {
        ...tuning,
        onHost: (host, control) => this.attach(host, control),
        beforeServing: () => secureCluster(this.host, home.record.setup),
      },
    );
    const rejoin = given.isOfSet ? REJOIN_IN_SET : REJOIN;
    void this.member.removed.then(() =>
      this.removal.resolve(
        `this member has been removed from the cluster, by an operator or by autopilot after a long silence. To let it in again, ${rejoin}`,
      ),
    );
    void this.member.failed.then((reason) =>
      this.failure.resolve(
        reason.includes('synod member add') ? `${reason} In a managed cluster, instead ${rejoin}` : reason,
      ),
    );
  }

  /** The chart gives the hash of its template, which also covers the image and the resources. */
  private noteStart(settings: ClusterSettings): void {
    const { isOfSet = false, sources } = this.parts.given;
    const line = isOfSet ? [releaseVersion(), sources.environment['POD_TEMPLATE'] ?? sources.arguments] : [];
    this.settings.turns.begin(hash('sha256', JSON.stringify(line) + settingsOfStart(settings)), isOfSet);
  }

  /** A full disk must not keep the member from stopping. */
  private keepProof(proof: StartProof): void {
    const { home, log } = this.parts;
    try {
      if (!isDeepStrictEqual(proof, home.record.proof)) home.update({ proof });
    } catch (error) {
      log.warn(`could not note what it serves: ${(error as Error).message}`);
    }
  }

  /** For each start, also that after a repair. */
  private attach(host: Host, control: MemberControl): void {
    const { home, given, tuning } = this.parts;
    this.host = host;
    this.control = control;
    this.keys = memberKeys(host, control.ports, home);
    this.role = takeRole({
      capabilities: this.capabilities,
      host,
      control,
      home,
      keys: this.keys,
      admitsByKey: given.isOfSet === true,
      settings: () => autopilotSettings(this.newestSettings),
      turns: this.settings.turns,
    });
    this.settings.attach(control.ports);
    host.tasks.others.push(() => this.tasks.list());
    this.isServing = false;
    void host.serving.then(() => {
      this.isServing = true;
    });
    host.routes.add({
      method: 'GET',
      path: AUTHORITY_PATH,
      handler: (_, response) => sendText(response, 200, home.record.setup.clients.trusted.join('')),
    });
    host.checks.ofMember.push(() => [...this.findings()]);
    host.checks.ofCluster.push(() =>
      rotationFindings(home, control.ports.cluster.machine.state(setupModule).setup),
    );
    tuning.onHost?.(host, control);
  }

  private async follow(): Promise<void> {
    const { host, role } = this;
    const keys = this.keys!;
    if (!role.knowsSetup()) return this.readiness.resolve();
    const setup = answered(await read(host.service, setupModule, false, (state) => state.setup!));
    const {
      home,
      given: { embed },
    } = this.parts;
    if (setup !== this.settings.seen) await role.takeKey(setup);
    const commonNames = await keys.usersInGrace(setup);
    if (keys.isOutdated(setup)) return;
    // An application's reads must not pause, so its observer takes new settings at its next start.
    if (embed && setup !== this.settings.seen) this.adopt(setup);
    this.settings.see(setup);
    this.renewCertificates();
    writeNotices(home, commonNames);
    if (!(await role.takePlace())) return;
    if (embed || (await this.writeAdminFile(setup))) this.readiness.resolve();
    await this.settings.follow(
      this.control,
      async (version) => (await role.isTurnToRestart(version)) && !this.tasks.isStopped,
    );
  }

  private renewCertificates(): void {
    if (this.certificates.renewIfDue()) this.parts.log.info('renewed its certificates');
  }

  private adopt(setup: ClusterSetup): void {
    const { home } = this.parts;
    if (home.record.isFounding) home.update({ isFounding: false });
    if (!isDeepStrictEqual(setup, home.record.setup)) home.update({ setup });
  }

  /** Resolves to false while root has no key. */
  private async writeAdminFile(setup: ClusterSetup): Promise<boolean> {
    const { home } = this.parts;
    const { host, capabilities } = this;
    const key = await adminKey(host);
    if (key === undefined) return false;
    const text = await adminText({ host, home, capabilities }, setup, key, home.files.clients.authority);
    writeIfChanged(home.files.admin, text);
    return true;
  }

  /** See `SettingsPorts`. */
  private async restart(settings: ClusterSettings): Promise<string | undefined> {
    const { home, log, given } = this.parts;
    this.isServing = false;
    await this.member.stop();
    try {
      await equipMachine(this.capabilities, managedConfig(home, settings, given));
      this.noteStart(settings);
      await this.startWith(settings);
      return undefined;
    } catch (error) {
      if (!(error instanceof StartFailure || error instanceof ConfigFailure)) throw error;
      log.error(`keeps its former settings, because it cannot start with the new ones: ${error.message}`);
      this.noteStart(home.record.setup.settings);
      await this.startWith(home.record.setup.settings);
      return error.message;
    }
  }

  private async tryOut(settings: ClusterSettings): Promise<void> {
    const config = managedConfig(this.parts.home, settings, this.parts.given);
    const open = this.host.config.listenExtraUrls ?? [];
    await tryAddresses([], config.listenExtraUrls?.filter((url) => !open.includes(url)) ?? []);
    await equipMachine(this.capabilities, config);
  }

  private get newestSettings(): ClusterSettings {
    return (this.settings.seen ?? this.parts.home.record.setup).settings;
  }

  private conflicts(): HealthFinding[] {
    return conflictsOf(this.parts.given, this.newestSettings);
  }

  private *findings(): Generator<HealthFinding> {
    const { failure, takesBack } = this.settings;
    // The member looks at the setup only now and then.
    const { setup } = this.control.ports.cluster.machine.state(setupModule);
    const { setup: own } = this.parts.home.record;
    const isNew = setup !== undefined && setup.version > own.version;
    const isBehind = this.settings.isBehind || (isNew && needsRestart(own.settings, setup.settings));
    yield* this.conflicts();
    yield* this.ofOwner.findings(Date.now());
    if (this.isServing && !this.host.service.authEnabled)
      yield warning(
        'Authentication is off, so anyone who reaches it can read all data and join.',
        'Run `synod auth enable`.',
      );
    for (const [task, reason] of this.tasks.troubles)
      yield degraded(`It cannot ${task}: ${reason}.`, 'Remove the cause. It tries again by itself.');
    if (this.host.service.isLearner)
      yield degraded('It has joined, and does not vote yet.', '`synod health --wait` waits for it.');
    if (this.loss !== undefined)
      yield degraded(
        `It ${this.loss}, so no other member restarts.`,
        '`synod health --wait` waits for it. If it lasts, read its log, and correct or take back the change.',
      );
    if (failure !== undefined)
      yield degraded(
        `It cannot start with the cluster’s settings: ${failure}`,
        'Correct them with `synod config set`, or mend the machine and restart the member.',
      );
    else if (takesBack !== undefined)
      yield warning(
        `It has taken the last change of settings back, because it could not start with it: ${takesBack.failure}`,
        'Choose another value, or mend the machine. Then run `synod config set` again.',
      );
    else if (isBehind) yield degraded('It has not taken the new settings yet.', this.role.restartText);
    const expiry = expiryOf(this.parts.home.record.setup.clients.trusted[0]!);
    if (expiry.getTime() < Date.now() + AUTHORITY_WARNING_MS)
      yield warning(
        `Its authority expires at ${expiry.toISOString()}.`,
        'Run `synod authority rotate`, and give the applications new credentials.',
      );
  }
}
