/** Disks get into other hands, and operators rotate the secrets as the manual and the messages tell them (MC10 to MC17). */
import { majoritySize } from '@synod/consensus';
import { type AccessKey, accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { type ClusterSetup, isInGrace, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { require } from '../model/rule-broken.ts';
import { accessKey, trustEachOther } from './machine-secrets.ts';
import type { ManagedMachine } from './managed-machine.ts';
import type { OperatedCluster } from './operated-cluster.ts';
import type { Operator } from './operator.ts';
import { DeskFiles, SecretsDesk, WRONG_PASSWORD } from './secrets-desk.ts';

/** The operator reads `synod health` this often. */
const LOOK_MS = 4_000;
/** A rotation has several stages, and each may wait for a silent member. */
const ROTATION_MS = 400_000;

/** What a disk gives to whoever has it. */
interface OldDisk {
  readonly setup: ClusterSetup;
  readonly keys: readonly AccessKey[];
}

export class Rotations {
  private readonly cluster: OperatedCluster;
  private readonly operator: Operator;
  private readonly desks: readonly [SecretsDesk, SecretsDesk];
  /** It runs in other hands, so it gets no key. */
  private stolen: ManagedMachine | undefined;
  /** The last setup whose entry was checked. */
  private checked: ClusterSetup | undefined;

  constructor(cluster: OperatedCluster, operator: Operator) {
    this.cluster = cluster;
    this.operator = operator;
    const files = new DeskFiles();
    this.desks = [
      new SecretsDesk(cluster, 'anna', files),
      new SecretsDesk(cluster, 'ben', cluster.random.pick([files, new DeskFiles()])),
    ];
    cluster.onApplied = () => this.checkEntry();
    cluster.time.watch(this.followHealth());
  }

  async run(): Promise<void> {
    const { cluster, operator } = this;
    const { random } = cluster;
    const absent = random.pick(cluster.listed.filter(runs));
    const isAbsent = random.chance(0.5) && (await operator.canDoWithout([absent]));
    if (isAbsent) {
      absent.switchOff();
      this.stolen = absent;
    }
    for (let rounds = random.whole(1, 2); rounds > 0; rounds--) await this.round();
    if (isAbsent) await this.letReturn(absent);
    await cluster.insist('MC11', () => {
      const behind = cluster.listed.find(
        (host) => runs(host) && host.setup.members.sealedKey !== this.setup.members.sealedKey,
      );
      return behind && `m${behind.place} stays shut out`;
    });
  }

  private get setup(): ClusterSetup {
    return this.cluster.lineage.machine.state(setupModule).setup!;
  }

  private get keys(): AccessKey[] {
    return [...this.cluster.lineage.machine.state(accessKeysModule).byId.values()];
  }

  /** What the `admin.env` of a member has. */
  private get rootSecret(): string | undefined {
    return this.keys.find(({ user }) => user === ROOT)?.id;
  }

  private async round(): Promise<void> {
    const { cluster, operator, desks } = this;
    const { random, time } = cluster;
    await this.addAccounts();
    for (const desk of desks) if (desk.login === '' || random.chance(0.8)) desk.login = this.rootSecret!;
    const hasRival = random.chance(0.4);
    if (hasRival) cluster.count('rotationsAtOnce');
    await Promise.all([
      this.rotateAt(desks[0], hasRival),
      hasRival && time.sleep(random.skewed(0.1, 3_000)).then(() => this.rotateAt(desks[1], true)),
    ]);
    const whatIsOpen = (): string | undefined => {
      const { stage = 'done', hasGrace } = this.setup.rotation ?? {};
      return stage === 'done' || (stage === 'grace' && hasGrace)
        ? undefined
        : `the rotation stays at ${stage}`;
    };
    await cluster.insist('MC11', whatIsOpen, ROTATION_MS);
    this.checkRoot();
    if (!isInGrace(this.setup.rotation)) return;
    const { sealedKey } = this.setup.members;
    await operator.command({ module: 'auth', kind: 'grantRole', user: 'deputy', role: ROOT });
    await cluster.insist('MC12', () =>
      this.keys.some(({ user, sealedSecret }) => user === 'deputy' && sealedSecret !== sealedKey)
        ? 'a user with the role root keeps an old key'
        : undefined,
    );
    if (random.chance(0.7)) await this.finishAt(desks[0]);
  }

  /** A recovery may have lost them, and a rotation has revoked their keys. */
  private async addAccounts(): Promise<void> {
    const { cluster, operator } = this;
    await operator.command({ module: 'auth', kind: 'addRole', role: ROOT });
    for (const user of [ROOT, 'shop', 'deputy']) {
      await operator.command({ module: 'auth', kind: 'addUser', user, passwordHash: undefined });
      await operator.command({
        module: 'auth',
        kind: user === ROOT ? 'grantRole' : 'revokeRole',
        user,
        role: ROOT,
      });
      if (user === ROOT && this.rootSecret !== undefined) continue;
      const key = accessKey(user, `${user} at ${cluster.nowMs}`, this.setup.members.sealedKey);
      await operator.command({ module: 'accessKeys', kind: 'addAccessKey', key });
    }
  }

  /** Until the command succeeds. After an interruption, the operator may also leave the rest to the members. */
  private async rotateAt(desk: SecretsDesk, hasRival: boolean): Promise<void> {
    const { cluster } = this;
    const { random } = cluster;
    const hasGrace = random.chance(0.5);
    let kills = random.pick([0, 1, 1, 2]);
    const attempt = async (): Promise<string | undefined> => {
      const { login } = desk;
      const disk = { setup: this.setup, keys: this.keys };
      const end = await desk.rotate(hasGrace, kills-- > 0 ? random.skewed(10, 8_000) : undefined);
      this.checkRoot();
      if (end.kind === 'killed') {
        cluster.count('rotationsKilled');
        if (random.chance(0.3)) desk.login = this.rootSecret!;
        return random.chance(0.4) ? undefined : 'the command was interrupted';
      }
      if (end.kind === 'failed') {
        // The winner of two rotations at once has done the work.
        if (hasRival && end.message.includes('another rotation')) return void cluster.count('rotationsLost');
        if (end.message.includes(WRONG_PASSWORD)) desk.login = this.rootSecret!;
        if (end.message.includes('`synod secrets finish`')) await this.finishAt(desk);
        const [, joining] = /`synod member remove (\w+)`/.exec(end.message) ?? [];
        if (joining !== undefined && !cluster.hosts.some((host) => host.id === joining && runs(host)))
          await this.operator.remove(joining);
        return `secrets rotate fails: ${end.message}`;
      }
      cluster.count('rotations');
      require(login !== this.rootSecret, 'MC17', () =>
        'the command succeeds, and its old credentials are still root');
      require(hasRival || desk.files.saved === this.rootSecret, 'MC17', () =>
        'the saved credentials do not work');
      if (!end.hasContinued) this.checkRevoked(disk, hasGrace);
      desk.login = desk.files.saved!;
      return undefined;
    };
    await cluster.insist('MC17', attempt, ROTATION_MS);
  }

  private async finishAt(desk: SecretsDesk): Promise<void> {
    const attempt = async (): Promise<string | undefined> => {
      desk.login = this.rootSecret!;
      const old = this.keys.filter(({ sealedSecret }) => sealedSecret !== this.setup.members.sealedKey);
      const end = await desk.finish();
      if (end.kind !== 'done') return `secrets finish gets ${JSON.stringify(end)}`;
      this.requireGone(old);
      return undefined;
    };
    await this.cluster.insist('MC17', attempt, ROTATION_MS);
  }

  /** MC16. The machine comes back without the key, and stays out. Then it gets the key, perhaps while the others have no quorum. */
  private async letReturn(machine: ManagedMachine): Promise<void> {
    const { cluster } = this;
    const { random, time } = cluster;
    const { rotation } = this.setup;
    const isOut = rotation !== undefined && !machine.secrets.has(rotation.keyId);
    machine.switchOn();
    await time.sleep(random.between(0, 5_000));
    require(!isOut || !(machine.isServing || machine.secrets.has(rotation.keyId)), 'MC16', () =>
      `m${machine.place} gets in without the new key`);
    const voters = cluster.votersOf(undefined);
    const others = random.shuffled(
      voters.filter((host) => runs(host) && host.setup.version === this.setup.version),
    );
    const failed =
      isOut && random.chance(0.6) ? others.slice(Math.max(1, majoritySize(voters.length) - 1)) : [];
    for (const other of failed) other.switchOff();
    if (failed.length > 0) cluster.count('returnsWithoutQuorum');
    this.stolen = undefined;
    await cluster.insist('MC16', () =>
      cluster.factsOf(machine) === undefined ||
      machine.setup.members.sealedKey === this.setup.members.sealedKey
        ? undefined
        : `m${machine.place} does not get back in with the new key`,
    );
    for (const other of failed) other.switchOn();
  }

  /** Copies `cluster.key` to each member that answers, and gets no link. Runs for ever. */
  private async followHealth(): Promise<void> {
    const { cluster } = this;
    for (; ; await cluster.time.sleep(LOOK_MS)) {
      const running = cluster.listed.filter(({ state, isLost }) => state === 'up' && !isLost);
      const [newest] = running.sort((one, other) => other.setup.version - one.setup.version);
      for (const machine of running)
        if (machine !== this.stolen && !trustEachOther(machine.setup, newest!.setup))
          machine.secrets.keepPassphrases(newest!.secrets.passphrases);
    }
  }

  private checkRevoked(disk: OldDisk, hasGrace: boolean): void {
    const voters = this.cluster.votersOf(undefined);
    const fooled = voters.filter(({ setup }) => trustEachOther(setup, disk.setup));
    require(fooled.length < majoritySize(voters.length), 'MC17', () =>
      'the command succeeds, and most voters still take the old disk for a member');
    this.requireGone(disk.keys.filter(({ user }) => !hasGrace || user === ROOT));
  }

  private requireGone(old: readonly AccessKey[]): void {
    const left = this.keys.find(({ id }) => old.some((key) => key.id === id));
    require(left === undefined, 'MC17', () =>
      `the command succeeds, and an old key of ${left!.user} still works`);
  }

  /** MC14. */
  private checkRoot(): void {
    const secret = this.rootSecret!;
    for (const { files } of this.desks)
      require(!files.drawn.includes(secret) ||
        files.saved === secret ||
        files.pending.includes(secret), 'MC14', () => `root has ${secret}, which no file has`);
  }

  private checkEntry(): void {
    const { cluster, setup, checked: before } = this;
    this.checked = setup;
    const { rotation } = setup ?? {};
    if (rotation === undefined || setup.version !== (before?.version ?? 0) + 1) return;
    if (rotation.keyId !== before!.rotation?.keyId) {
      const lacking = cluster.hosts.find(
        ({ id, secrets }) => rotation.holders.includes(id) && !secrets.has(rotation.keyId),
      );
      require(lacking === undefined, 'MC10', () =>
        `a rotation begins, and m${lacking!.place} has not stored its key`);
    } else if (rotation.stage !== before!.rotation.stage) {
      const voters = cluster.votersOf(undefined);
      const ready = voters.filter((voter) => voter.setup.version >= before!.version);
      require(ready.length >= majoritySize(voters.length), 'MC11', () =>
        `the stage ${before!.rotation!.stage} ends, and only ${ready.length} of ${voters.length} voters have taken it up`);
    }
  }
}

/** It may have crashed, and then starts again. */
function runs({ isOff, state }: ManagedMachine): boolean {
  return !isOff && state !== 'broken';
}
