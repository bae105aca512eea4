/** Runs a managed member in a set. It follows the size and the command line, and stops only when the others can do without it. */
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { MEMBER_CALLER } from '@synod/coordination';
import { trySettings } from '@synod/coordination/control/managed/rolling-settings.ts';
import {
  removeSurplus,
  requireMajority,
  SetStop,
  type StopWait,
} from '@synod/coordination/control/managed/set-departure.ts';
import { greetOthers } from '@synod/coordination/control/managed/set-entry.ts';
import { setupModule } from '@synod/coordination/setup/setup-module.ts';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { HealthFinding } from '../../../host/health.ts';
import type { Host } from '../../../host/host.ts';
import { unreadiness } from '../../../host/readiness.ts';
import { parseJoinToken, pinOf } from '../../../services/joining/join-token.ts';
import { callWithToken } from '../../../services/joining/token-call.ts';
import { commitSetup } from '../cluster-calls.ts';
import { JOIN_CALLS } from '../declared-calls.ts';
import { SET_LACKS_MS, SET_LOOK_MS, SET_SECRETS_MS, UPKEEP_MS } from '../limits.ts';
import { ManagedMember, type ManagedMemberParts } from '../managed-member.ts';
import { leadersFindings, ownFindings, type SetParts } from './set-findings.ts';
import { greet, type OwnGreeting, type SetPortAnswers, tokenOfKey } from './set-port.ts';
import { fillAdminSecret, followRootPassword } from './set-secrets.ts';

export interface SetMemberParts extends ManagedMemberParts, SetParts {
  readonly rootPasswordFile: string | undefined;
}

const STOP_WAITS: Readonly<Record<StopWait, string>> = {
  removal:
    'stops when it has been removed and has handed over its data, because the set has become smaller. See `synod health`',
  turn: 'stops when the others can do without it. `synod health --without` tells why they cannot. A second signal stops it at once',
};

export class SetMember implements SetPortAnswers {
  readonly ready: Promise<void>;
  readonly failed: Promise<string>;
  readonly removed: Promise<string>;
  private readonly parts: SetMemberParts;
  private readonly member: ManagedMember;
  private readonly tasks: Tasks;
  private isReady = false;
  private hasGivenOptions = false;
  /** As this member last read it. Only the leader keeps it current. */
  private size: number | undefined;
  /** What the platform was last given, and when. */
  private handedOver: { readonly facts: unknown; readonly atMs: number } | undefined;

  constructor(parts: SetMemberParts) {
    const { home, log, tuning } = parts;
    this.parts = parts;
    this.tasks = new Tasks(NODE_RUNTIME, log);
    const onHost = ({ checks, tasks }: Host): void => {
      checks.ofMember.push(() => this.findings());
      tasks.others.push(() => this.tasks.list());
    };
    this.member = new ManagedMember({ ...parts, tuning: { ...tuning, onHost } });
    this.failed = this.member.failed;
    this.ready = this.member.ready.then(() => {
      this.isReady = true;
    });
    this.removed = this.member.removed.then(() => {
      // A member that was removed in its absence hears of that only from a refusal.
      const isListed = this.members.some(({ id }) => id === this.member.host.service.memberId);
      home.update({ removal: isListed || !this.isReady ? 'removed' : 'left' });
      return 'this member has been removed from the cluster. At its next start it joins as a new member, if its number is below the size of the set';
    });
  }

  /** @throws StartFailure (as a rejection) */
  async start(): Promise<void> {
    const { tasks, member } = this;
    await member.start();
    tasks.repeat('take the options of its command line into the settings', UPKEEP_MS, () =>
      this.giveOptions(),
    );
    tasks.repeat(
      'note what it serves',
      SET_LACKS_MS,
      () => this.isServing && member.settings.turns.noteLacks(member.control.ports),
    );
    tasks.repeat('follow the size of the set', SET_LOOK_MS, () => this.followSize());
    tasks.repeat('keep the secrets of the set current', UPKEEP_MS, () => this.keepSecrets());
    tasks.repeat('follow --root-password-file', SET_LOOK_MS, () => this.followPasswordFile());
    tasks.repeat('get the new secrets of the cluster', SET_LOOK_MS, () => this.catchUpWithRotation());
  }

  passphrase(): string | undefined {
    return this.parts.home.passphrases[0];
  }

  greeting(): OwnGreeting {
    // The whole cluster may be stopping, and its volumes may be about to go.
    if (!this.isServing || this.member.settings.isStopping) return { state: 'used' };
    const pin = pinOf(this.parts.home.record.setup.clients.trusted[0]!);
    return { state: 'serving', cluster: { pin, clusterId: this.member.host.service.clusterId } };
  }

  async unreadiness(): Promise<string | undefined> {
    if (!this.isServing) return 'this member does not serve yet';
    const { host, loss } = this.member;
    return (await unreadiness(host)) ?? (loss && `this member ${loss}: see \`synod health\``);
  }

  /** The member goes on serving meanwhile. */
  async untilMayStop(): Promise<void> {
    const { member, parts } = this;
    const stop = new SetStop(member.settings);
    let told: StopWait | undefined;
    const mayStop = async () => {
      if (member.control === undefined) return true;
      // The decision does without a size that the platform does not tell.
      const size = await parts.set.size().catch(() => undefined);
      const wait = await stop.look(member.control, { size, numberOf: parts.set.numberOf }, member.isServing);
      if (wait === undefined) return true;
      if (wait !== told) parts.log.info(STOP_WAITS[wait]);
      told = wait;
      return false;
    };
    await pollUntil(mayStop, { everyMs: () => UPKEEP_MS * (1 + Math.random()) });
  }

  async stop(): Promise<void> {
    this.tasks.stop();
    await this.member.stop();
  }

  private get isServing(): boolean {
    return this.isReady && this.member.isServing;
  }

  private get leads(): boolean {
    return (
      this.isServing && this.member.control.ports.cluster.knownLeader === this.member.host.service.memberId
    );
  }

  private get members() {
    return this.member.control?.ports.cluster.machine.directory.list() ?? [];
  }

  /** Once for each start, so that members with different command lines do not undo each other's changes for ever. */
  private async giveOptions(): Promise<void> {
    if (this.hasGivenOptions || !this.isServing) return;
    const { host, control } = this.member;
    const setup = control.ports.cluster.machine.state(setupModule).setup!;
    const settings = this.parts.withOptions(setup.settings);
    if (!isDeepStrictEqual(settings, setup.settings)) {
      await trySettings(control.ports, settings);
      const changed = { ...setup, settings, version: setup.version + 1 };
      await commitSetup(host, { module: 'setup', kind: 'replaceSetup', setup: changed }, MEMBER_CALLER);
      this.parts.log.info('took the options of its command line into the settings of the cluster');
    }
    this.hasGivenOptions = true;
  }

  private async followSize(): Promise<void> {
    const { set } = this.parts;
    const { control, host } = this.member;
    if (!this.leads && host?.service.hasLeader !== false) return;
    this.size = await set.size();
    const shape = { size: this.size, numberOf: set.numberOf };
    if (this.leads) await removeSurplus(control, shape);
    else requireMajority(control.ports, shape);
  }

  /** A new cluster gives out no credentials until it has a second voter. So no client's write is on the founder's disk alone (MS1). */
  private get givesCredentials(): boolean {
    return this.leads && (this.members.filter(({ isLearner }) => !isLearner).length > 1 || this.size === 1);
  }

  private async followPasswordFile(): Promise<void> {
    const { home, rootPasswordFile } = this.parts;
    const { host } = this.member;
    if (this.isServing && host.service.hasLeader)
      await followRootPassword({ host, home }, rootPasswordFile, this.givesCredentials);
  }

  private async keepSecrets(): Promise<void> {
    const { set, home, log, given } = this.parts;
    if (!this.givesCredentials) return;
    const facts = [home.record.setup, readFileSync(home.files.admin, 'utf8')];
    const { handedOver } = this;
    const isRecent = handedOver !== undefined && performance.now() - handedOver.atMs < SET_SECRETS_MS;
    if (isRecent && isDeepStrictEqual(facts, handedOver.facts)) return;
    const { host } = this.member;
    if (set.keyFile === undefined) await set.keepPassphrases(home.passphrases);
    const parts = { host, home, capabilities: given.sources.capabilities };
    if (set.statefulSet !== undefined && (await fillAdminSecret(parts, set.statefulSet)))
      log.info(`put root’s credentials into the Secret ${set.statefulSet.name}-admin`);
    if (set.keyFile !== undefined && (await set.passphrases())[0] !== home.passphrases[0])
      throw new Error(
        `${set.keyFile} begins with another line than the cluster’s key, so no new machine can join. Copy ${home.files.clusterKey} into that file or its Secret`,
      );
    this.handedOver = { facts, atMs: performance.now() };
  }

  /** A member that was away during a rotation of secrets reaches nobody. The platform has the new key. */
  private async catchUpWithRotation(): Promise<void> {
    const { set, home, log } = this.parts;
    if (this.member.host?.service.hasLeader !== false) return;
    const [passphrase] = await set.passphrases();
    await this.member.catchUpWithRotation(async () => passphrase);
    if (passphrase === undefined || home.passphrases.includes(passphrase)) return;
    // Members of earlier releases hand the secrets out only for a token, and only with a quorum.
    const placeOf = (number: number) => ({ ...home.record, address: set.addressOf(number) });
    const hail = async (number: number) => ({ ...(await greet(placeOf(number), passphrase)), number });
    const heard = await greetOthers({ number: set.number, greet: hail }, await set.size());
    const other = heard.find(({ cluster }) => cluster?.clusterId === this.member.host.service.clusterId);
    if (other === undefined) return;
    const token = parseJoinToken(tokenOfKey(passphrase, other.cluster!, [placeOf(other.number)]), 'voter');
    const { setup, passphrases } = (await callWithToken(token, JOIN_CALLS, 'renew', {})).output;
    home.keepPassphrases(passphrases);
    home.update({ setup: { ...setup, settings: home.record.setup.settings } });
    log.info('took the secrets of a rotation that it had missed');
  }

  private findings(): HealthFinding[] {
    const { parts, tasks, members, size } = this;
    return [
      ...ownFindings(parts, tasks.troubles),
      ...(this.leads ? leadersFindings(parts, members, size ?? 0) : []),
    ];
  }
}
