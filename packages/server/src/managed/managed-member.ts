/**
 * Runs a member of a managed cluster, and keeps it in step with the cluster's setup: it renews the certificates, writes
 * `admin.env`, asks for its vote, and restarts within its process when the settings change.
 */

import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { AssertionFailure } from '@synod/consensus';
import { MEMBER_CALLER } from '@synod/coordination';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { autopilotModule } from '@synod/coordination/autopilot/autopilot-module.ts';
import {
  type ClusterSettings,
  type ClusterSetup,
  setupModule,
} from '@synod/coordination/setup/setup-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { ConfigFailure } from '../flags/config-problem.ts';
import { degraded, type HealthFinding, membersOf, warning } from '../host/health.ts';
import type { Host } from '../host/host.ts';
import { answered, type OwnCall, OwnCallError } from '../host/own-calls.ts';
import { read, submit } from '../host/service-calls.ts';
import { AUTHORITY_PATH, pinOf } from '../joining/join-token.ts';
import type { Log } from '../log/log.ts';
import type { MemberTuning, RunningMember } from '../member/running-member.ts';
import { StartFailure } from '../member/start-failure.ts';
import { startMember } from '../member/start-member.ts';
import { tryAddresses } from '../member/take-places.ts';
import { takeDirectories } from '../member/taken-directories.ts';
import { expiryOf } from './authority.ts';
import { Autopilot } from './autopilot.ts';
import { answerClusterCall } from './cluster-calls.ts';
import { autopilotSettings, needsRestart } from './cluster-settings.ts';
import { clientUrlsOf, credentialsText } from './credentials.ts';
import { answerJoinCall } from './join-calls.ts';
import { AUTHORITY_WARNING_MS, QUESTION_TIMEOUT_MS, TRIAL_TIMEOUT_MS, UPKEEP_MS } from './limits.ts';
import { conflictsOf, equipMachine, type ManagedStart, managedConfig } from './managed-config.ts';
import { type MemberHome, writeIfChanged } from './member-home.ts';
import { OwnCertificates } from './own-certificates.ts';
import { isObserversTurn, isTurnToRestart } from './restart-turn.ts';
import { adminKey, secureCluster } from './root-account.ts';
import { MANAGED_QUESTION, type ManagedStanding, standingsOf } from './standings.ts';

export interface ManagedMemberParts {
  readonly home: MemberHome;
  readonly given: ManagedStart;
  readonly log: Log;
  readonly tuning: MemberTuning;
}

const REJOIN = 'move its data directory away, and run `synod join` with a new token.';

export class ManagedMember {
  private readonly parts: ManagedMemberParts;
  private readonly certificates: OwnCertificates;
  private readonly readiness = Promise.withResolvers<void>();
  private readonly failure = Promise.withResolvers<string>();
  private readonly removal = Promise.withResolvers<string>();
  /** Resolves when the member serves as a voter, a spare or an observer, and has written `admin.env`. */
  readonly ready = this.readiness.promise;
  readonly failed = this.failure.promise;
  readonly removed = this.removal.promise;
  /** Of the latest start. Defined once the member is ready. */
  host!: Host;
  private member!: RunningMember;
  private autopilot!: Autopilot;
  private isServing = false;
  private wantsTurn = false;
  private isStopped = false;
  private restarting: Promise<void> | undefined;
  /** The newest setup that this member has seen in its state. */
  private seen: ClusterSetup | undefined;
  /** The setup with whose settings it could not start. */
  private unusable: { readonly version: number; readonly reason: string } | undefined;
  /** By task: why its last run failed. */
  private readonly troubles = new Map<string, string>();

  constructor(parts: ManagedMemberParts) {
    this.parts = parts;
    this.certificates = new OwnCertificates(parts.home);
  }

  /** @throws StartFailure (as a rejection) */
  async start(): Promise<void> {
    const { home, log } = this.parts;
    const lock = takeDirectories({ dataDirectory: home.directory });
    try {
      home.update({});
      this.certificates.renewIfDue();
    } catch (error) {
      throw new StartFailure(`its certificates could not be made: ${(error as Error).message}`);
    } finally {
      lock.release();
    }
    await this.startWith(home.record.setup.settings);
    void this.repeat('renew its certificates', () => {
      if (this.certificates.renewIfDue()) log.info('renewed its certificates');
    });
    void this.repeat('follow the setup of the cluster', () => this.isServing && this.follow());
    if (!this.isObserver) void this.repeat('run autopilot', () => this.isServing && this.autopilot.steer());
  }

  /** As `RunningMember.connect`. */
  connect(): Duplex {
    return this.member.connect();
  }

  private get isObserver(): boolean {
    return this.parts.home.record.observes !== undefined;
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.restarting;
    await this.member.stop();
  }

  private async startWith(settings: ClusterSettings): Promise<void> {
    const { home, given, log, tuning } = this.parts;
    const config = managedConfig(home, settings, given);
    const forceNewCluster = config.forceNewCluster && this.member === undefined;
    const isTryingSettings = settings !== home.record.setup.settings;
    this.member = await startMember({ ...config, forceNewCluster, isTryingSettings, isManaged: true }, log, {
      ...tuning,
      onHost: (host) => this.attach(host),
      beforeServing: () => secureCluster(this.host, home.record.setup),
    });
    void this.member.removed.then(() =>
      this.removal.resolve(
        `this member has been removed from the cluster, by an operator or by autopilot after a long silence. To let it in again, ${REJOIN}`,
      ),
    );
    void this.member.failed.then((reason) =>
      this.failure.resolve(
        reason.includes('synod member add') ? `${reason} In a managed cluster, instead ${REJOIN}` : reason,
      ),
    );
  }

  /** For each start, also that after a repair. */
  private attach(host: Host): void {
    const { home } = this.parts;
    this.host = host;
    this.autopilot = new Autopilot(host, () => (this.seen ?? home.record.setup).settings);
    this.isServing = false;
    void host.serving.then(() => {
      this.isServing = true;
    });
    host.routes.add({
      method: 'GET',
      path: AUTHORITY_PATH,
      handler: (_, response) => sendText(response, 200, home.record.setup.clients.trusted.join('')),
    });
    host.calls.auditAs('cluster', { fields: /^(names|user|role|grants|id)$/, outputFields: /^(id|keyId)$/ });
    host.calls.auditAs('join', { reads: /^$/, fields: /^(name|peerUrls|tokenId)$/ });
    const passUp = (call: OwnCall) => host.health.uplink.call(call, TRIAL_TIMEOUT_MS);
    host.calls.serve(
      'cluster',
      this.isObserver ? passUp : (call) => answerClusterCall(host, home, call).catch(refuseCall),
    );
    host.calls.serve(
      'join',
      this.isObserver ? passUp : (call) => answerJoinCall(host, call).catch(refuseCall),
    );
    host.members.serve(MANAGED_QUESTION.standings, () => standingsOf(host));
    host.members.serve(MANAGED_QUESTION.standing, () => this.standing());
    host.members.serve<ClusterSettings>(MANAGED_QUESTION.trial, (settings) => this.trial(settings));
    host.members.serve<string>(MANAGED_QUESTION.callBack, (id) =>
      host.members.ask(id, MANAGED_QUESTION.standing, {}, QUESTION_TIMEOUT_MS),
    );
    host.checks.ofMember.push(() => [...this.findings()]);
  }

  private async repeat(task: string, work: () => unknown): Promise<void> {
    while (!this.isStopped) {
      try {
        await work();
        this.troubles.delete(task);
      } catch (error) {
        if (error instanceof AssertionFailure) throw error;
        const { message } = error as Error;
        if (!this.isStopped && this.troubles.get(task) !== message)
          this.parts.log.warn(`could not ${task}: ${message}`);
        this.troubles.set(task, message);
      }
      // The random part separates two members that want the same turn.
      await delay(UPKEEP_MS * (1 + Math.random()), undefined, { ref: false });
    }
  }

  private async follow(): Promise<void> {
    const { service, observers } = this.host;
    // It has been cut off since its start. Its state may have an older setup than a token has brought.
    if (this.isObserver && !observers.isEnrolled) return this.readiness.resolve();
    const setup = answered(await read(service, setupModule, false, (state) => state.setup!));
    const { settings } = this.parts.home.record.setup;
    const { embed } = this.parts.given;
    // An application's reads must not pause, so its observer takes new settings at its next start.
    const isBehind = !embed && needsRestart(settings, setup.settings);
    if (setup !== this.seen) this.adopt(isBehind ? { ...setup, settings } : setup);
    this.seen = setup;
    if (this.isObserver) await this.notePeerUrls();
    if (service.isLearner) await askForRole(this.host, autopilotSettings(setup.settings).voters);
    if (service.isLearner) return;
    if (embed || (await this.writeAdminFile(setup))) this.readiness.resolve();
    if (isBehind && this.unusable?.version !== setup.version) await this.restartInTurn(setup);
  }

  /** A repair begins with these, and the members of the first start may all be gone by then. */
  private async notePeerUrls(): Promise<void> {
    const { home } = this.parts;
    const observes = (await membersOf(this.host.service)).flatMap(({ peerUrls }) => peerUrls);
    if (observes.length > 0 && !isDeepStrictEqual(observes, home.record.observes)) home.update({ observes });
  }

  private adopt(setup: ClusterSetup): void {
    const { home } = this.parts;
    if (home.record.isFounding) home.update({ isFounding: false });
    if (!isDeepStrictEqual(setup, home.record.setup)) home.update({ setup });
  }

  /** Resolves to false while root has no key. */
  private async writeAdminFile(setup: ClusterSetup): Promise<boolean> {
    const { home } = this.parts;
    const { service } = this.host;
    const key = await adminKey(this.host);
    if (key === undefined) return false;
    const text = credentialsText({
      user: ROOT,
      keyId: key.id,
      secret: key.secret,
      authorityFile: home.files.clients.authority,
      setup,
      clientUrls: clientUrlsOf(await membersOf(service), service.memberId),
      passphrases: home.passphrases,
    });
    writeIfChanged(home.files.admin, text);
    return true;
  }

  private async restartInTurn(setup: ClusterSetup): Promise<void> {
    this.wantsTurn = true;
    try {
      const isTurn = this.isObserver ? isObserversTurn(this.host, setup.version) : isTurnToRestart(this.host);
      if (!(await isTurn) || this.isStopped) return;
      this.restarting = this.restart(setup).catch(({ message }: Error) => this.failure.resolve(message));
      await this.restarting;
    } finally {
      this.wantsTurn = false;
    }
  }

  /** Goes back to its former settings if it cannot start with the new ones (MC7). */
  private async restart(setup: ClusterSetup): Promise<void> {
    const { home, log } = this.parts;
    log.info('restarting with the new settings of the cluster');
    this.isServing = false;
    await this.member.stop();
    try {
      await equipMachine(managedConfig(home, setup.settings, this.parts.given));
      await this.startWith(setup.settings);
    } catch (error) {
      if (!(error instanceof StartFailure || error instanceof ConfigFailure)) throw error;
      this.unusable = { version: setup.version, reason: error.message };
      log.error(`keeps its former settings, because it cannot start with the new ones: ${error.message}`);
      return await this.startWith(home.record.setup.settings);
    }
    this.unusable = undefined;
    this.adopt(setup);
  }

  /** Rejects if this member can tell, while it runs, that it could not start with these settings. */
  private async trial(settings: ClusterSettings): Promise<object> {
    const config = managedConfig(this.parts.home, settings, this.parts.given);
    const open = this.host.config.listenExtraUrls ?? [];
    await tryAddresses([], config.listenExtraUrls?.filter((url) => !open.includes(url)) ?? []);
    await equipMachine(config);
    return {};
  }

  private get isBehind(): boolean {
    return this.seen !== undefined && needsRestart(this.parts.home.record.setup.settings, this.seen.settings);
  }

  private get failureOfSettings(): string | undefined {
    return this.unusable?.version === this.seen?.version ? this.unusable?.reason : undefined;
  }

  private async standing(): Promise<ManagedStanding> {
    const { host } = this;
    const members = await membersOf(host.service);
    const { version, clients } = this.certificates.setup!;
    return {
      version,
      isBehind: this.isBehind,
      pin: pinOf(clients.trusted[0]!),
      isRestarting: this.wantsTurn || !this.isServing,
      failure: this.failureOfSettings,
      conflicts: this.conflicts().map(({ problem, remedy }) => `${problem} ${remedy}`),
      reaches: members.map(({ id }) => id).filter((id) => host.reaches(id)),
    };
  }

  private conflicts(): HealthFinding[] {
    const { given, home } = this.parts;
    return conflictsOf(given.flags, (this.seen ?? home.record.setup).settings);
  }

  private *findings(): Generator<HealthFinding> {
    yield* this.conflicts();
    if (this.isServing && !this.host.service.authEnabled)
      yield warning(
        'Authentication is off, so anyone who reaches it can read all data and join.',
        'Run `synod auth enable`.',
      );
    for (const [task, reason] of this.troubles)
      yield degraded(`It cannot ${task}: ${reason}.`, 'Remove the cause. It tries again by itself.');
    if (this.host.service.isLearner)
      yield degraded('It has joined, and does not vote yet.', '`synod health --wait` waits for it.');
    if (this.failureOfSettings !== undefined)
      yield degraded(
        `It cannot start with the cluster’s settings: ${this.failureOfSettings}`,
        'Correct them with `synod config set`, or mend the machine and restart the member.',
      );
    else if (this.isBehind)
      yield degraded(
        'It has not taken the new settings yet.',
        this.isObserver
          ? 'Observers restart in turns, within three minutes after the members.'
          : 'It restarts as soon as the others can do without it, unless the settings have failed at one of them.',
      );
    const expiry = expiryOf(this.parts.home.record.setup.clients.trusted[0]!);
    if (expiry.getTime() < Date.now() + AUTHORITY_WARNING_MS)
      yield warning(
        `Its authority expires at ${expiry.toISOString()}.`,
        'Run `synod authority rotate`, and give the applications new credentials.',
      );
  }
}

/** A learner votes only when it has caught up. The log also arrives behind a firewall, but files and other streams do not. */
async function askForRole(
  { service, members, config }: Host,
  votersWanted: number | undefined,
): Promise<void> {
  const { leader } = service.status();
  if (leader === undefined) return;
  await members
    .ask(leader, MANAGED_QUESTION.callBack, service.memberId, 2 * QUESTION_TIMEOUT_MS)
    .catch(() => {
      throw new Error(
        `the leader cannot connect to ${config.advertisePeerUrls}, so this member gets no vote. Open its firewall, or correct --address`,
      );
    });
  const id = service.memberId;
  if (votersWanted === undefined)
    await new Promise((complete) => service.promoteMember(id, { complete }, MEMBER_CALLER));
  else
    await submit(
      service,
      autopilotModule,
      { module: 'autopilot', kind: 'enlist', id, votersWanted },
      MEMBER_CALLER,
    );
}

function refuseCall(error: unknown): never {
  throw error instanceof ConfigFailure ? new OwnCallError(STATUS.failedPrecondition, error.message) : error;
}
