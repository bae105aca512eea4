/**
 * Begins a rotation of secrets, and takes it from stage to stage, so that it does not depend on the command that began it (MC10, MC11).
 * Each step may be repeated.
 */
import { assert, majoritySize } from '@synod/consensus';
import { type AccessKey, accessKeysModule } from '../../access-keys/access-keys-module.ts';
import { authModule } from '../../auth/auth-module.ts';
import {
  type ClusterSetup,
  type SecretRotation,
  type SetupCommand,
  setupModule,
} from '../../setup/setup-module.ts';
import { type StandingMember, standingsOf } from '../managed/standings.ts';
import { ControlRefusal, requireDone, submit } from '../ports.ts';
import { type KeyParts, OFFER_KEY, rotationAt } from './member-keys.ts';

/** A rotation waits this long for a member that has the new key and has fallen silent. Meanwhile the old disk is still a member. */
export const SILENT_HOLDER_MS = 30_000;

export interface RotationWanted {
  /** The command draws it and saves it first, so that a lost answer locks nobody out. */
  readonly rootSecret: string;
  readonly hasGrace: boolean;
}

/** Empty: the secrets were never rotated. */
export type RotationStanding = Partial<Pick<SecretRotation, 'stage' | 'hasGrace'>>;

/** Whose old secrets must stop working. */
interface Revoking {
  readonly keyId: string;
  readonly revokes: 'superusers' | 'applications';
}

export interface StepParts extends KeyParts {
  /** How long the observers may need to fetch the key. */
  observersMs(): number;
  /** How long the ports need to close the connections that they no longer trust. */
  readonly closingMs: number;
  /** At these members, in the capabilities and the namespaces. Rejects unless all have done it. */
  revokeElsewhere(members: readonly StandingMember[], revoking: Revoking): Promise<void>;
}

/** For one start of a member. Its methods throw or reject with ControlRefusal. */
export class RotationSteps {
  private readonly parts: StepParts;
  /** When this member first saw the rotation, by the monotonic clock. */
  private seen = { keyId: '', atMs: 0 };

  constructor(parts: StepParts) {
    this.parts = parts;
  }

  /** As the state has them. */
  current(): { readonly setup: ClusterSetup; readonly rotation: SecretRotation | undefined } {
    const { home, sealing } = this.parts;
    const { setup } = this;
    if (!sealing.canOpen(setup.members, home.passphrases))
      throw new ControlRefusal('unavailable', 'this member does not have the new cluster.key yet: try again');
    return { setup, rotation: rotationAt(this.parts, setup) };
  }

  standing(): RotationStanding {
    const { rotation } = this.current();
    return rotation === undefined ? {} : { stage: rotation.stage, hasGrace: rotation.hasGrace };
  }

  /** Gives the members a new key. Resolves to the command that begins the rotation, which the caller submits with its client's rights. */
  async beginning({ rootSecret, hasGrace }: RotationWanted): Promise<SetupCommand> {
    const { ports, home, sealing } = this.parts;
    const { setup, rotation: last } = this.current();
    if (last !== undefined && last.stage !== 'done')
      refuse('a rotation of secrets is unfinished: see `synod secrets status`');
    const key = sealing.newKey();
    const all = await standingsOf(ports);
    const holders = await this.handOut(all, { key, hasGrace });
    assert(isMajority(holders, all), 'MC10: a majority has the new key before the first entry');
    const keys = [key, ...home.passphrases];
    const clients = sealing.newAuthority(keys, setup.clients);
    const authorities = {
      clients: { ...clients, trusted: clients.trusted.slice(0, 1) },
      members: sealing.newAuthority(keys, setup.members),
    };
    const { byId } = ports.cluster.machine.state(accessKeysModule);
    const rotation: SecretRotation = {
      keyId: sealing.idOf(key),
      stage: 'members',
      hasGrace,
      holders: holders.map(({ id }) => id),
      users: [...new Set([...byId.values()].map(({ user }) => user))],
      formerAuthorities: setup.clients.trusted,
    };
    const command = rotationCommand({ ...setup, ...authorities }, rotation, sealing.rootKey(key, rootSecret));
    assert(!JSON.stringify(command).includes(key), 'MC10: the new key never enters the log');
    return command;
  }

  /** The command that ends the grace period. Undefined: there is none. */
  endOfGrace(): SetupCommand | undefined {
    const { setup, rotation } = this.current();
    return rotation?.hasGrace ? rotationCommand(setup, { ...rotation, hasGrace: false }) : undefined;
  }

  /** Call it often, and never twice at once. */
  async advance(): Promise<void> {
    const { ports, home, observersMs, closingMs, revokeElsewhere } = this.parts;
    const { service } = ports.cluster;
    const { setup } = this;
    const rotation = rotationAt(this.parts, setup);
    if (rotation === undefined || rotation.stage === 'done' || setup.version !== home.record.setup.version)
      return;
    const { keyId, stage, hasGrace } = rotation;
    if (stage === 'grace' && hasGrace) {
      // A user may get the role root at any time.
      if (service.status().leader === service.memberId)
        await this.revokeKeys({ keyId, revokes: 'superusers' });
      return;
    }
    if (this.seen.keyId !== keyId) this.seen = { keyId, atMs: ports.nowMs() };
    const waitedMs = ports.nowMs() - this.seen.atMs;
    const all = await this.standings();
    const ready = readyMembers(all, setup.version, rotation, waitedMs);
    // The leader may be a member without the key.
    if (ready[0]?.id !== service.memberId) return;
    const enter = async (next: SecretRotation['stage'], change: Partial<ClusterSetup> = {}) => {
      assert(isMajority(ready, all), 'MC11: a stage ends only when a majority has taken it up');
      const command = rotationCommand({ ...setup, ...change }, { ...rotation, stage: next });
      requireDone(await submit(ports.cluster, command));
    };
    if (stage === 'members') {
      if (waitedMs < observersMs()) return;
      const { members } = setup;
      await enter('superusers', {
        members: { ...members, trusted: members.trusted.slice(0, 1), bridges: [] },
      });
    } else if (stage === 'grace') await enter('applications');
    else {
      assert(
        stage === 'superusers' || !hasGrace,
        'MC12: applications keep their old secrets until the operator ends the grace period',
      );
      // The ports first close the connections that could make further secrets.
      await ports.sleep(closingMs);
      await this.revokeKeys({ keyId, revokes: hasGrace ? stage : 'applications' });
      await revokeElsewhere(ready, { keyId, revokes: stage });
      if (stage === 'applications')
        requireDone(await submit(ports.cluster, { module: 'setup', kind: 'signOutAll' }));
      await enter(stage === 'applications' ? 'done' : 'grace');
    }
  }

  private get setup(): ClusterSetup {
    return this.parts.ports.cluster.machine.state(setupModule).setup!;
  }

  private standings(): Promise<StandingMember[]> {
    return standingsOf(this.parts.ports);
  }

  /** Resolves to the members that have the key on their disks. */
  private async handOut(
    all: readonly StandingMember[],
    offer: { key: string; hasGrace: boolean },
  ): Promise<StandingMember[]> {
    const running = all.filter(({ standing }) => standing !== undefined);
    if (!isMajority(running, all))
      refuse('nothing was changed, because most voters do not answer. See `synod health`');
    const joining = all.find(({ name, standing }) => name === '' && standing === undefined);
    if (joining !== undefined)
      refuse(
        `nothing was changed, because a member is still joining. Wait until it is ready, or run \`synod member remove ${joining.id}\``,
      );
    for (const { id, name } of running)
      await this.parts.ports.members
        .ask(id, OFFER_KEY, offer)
        .catch(({ message }: Error) =>
          refuse(`nothing was changed, because ${name || id} refuses: ${message}`),
        );
    return running;
  }

  private async revokeKeys({ keyId, revokes }: Revoking): Promise<void> {
    const { ports, oldKeys } = this.parts;
    const isForAll = revokes === 'applications';
    const keys = await oldKeys({ keyId, isLinearizable: isForAll });
    // Another member may have finished meanwhile, and the keys of a later rotation do not open here.
    if (this.setup.rotation?.keyId !== keyId) return;
    const auth = ports.cluster.machine.state(authModule);
    for (const { id } of keys.filter(({ user }) => isForAll || auth.hasRootRole(user)))
      requireDone(await submit(ports.cluster, { module: 'accessKeys', kind: 'deleteAccessKey', id }));
  }
}

/** The members that have taken up this version of the setup. Empty: the next stage must wait, because it shuts the others out (MC11). */
export function readyMembers(
  members: readonly StandingMember[],
  version: number,
  { holders, stage }: Pick<SecretRotation, 'holders' | 'stage'>,
  waitedMs: number,
): StandingMember[] {
  const ready = members.filter(({ standing }) => (standing?.version ?? 0) >= version);
  // By the last stage, only members with the key answer. One that has joined since has sessions to end too.
  const hasKey = ({ id, standing }: StandingMember): boolean =>
    holders.includes(id) || (stage === 'applications' && standing !== undefined);
  const isAwaited = (one: StandingMember): boolean =>
    hasKey(one) && !ready.includes(one) && (one.standing !== undefined || waitedMs < SILENT_HOLDER_MS);
  return isMajority(ready, members) && !members.some(isAwaited) ? ready : [];
}

/** Takes effect only while the cluster's setup has the version of this one. */
function rotationCommand(setup: ClusterSetup, rotation: SecretRotation, rootKey?: AccessKey): SetupCommand {
  return {
    module: 'setup',
    kind: 'rotateSecrets',
    setup: { ...setup, version: setup.version + 1 },
    rotation,
    rootKey,
  };
}

function isMajority(some: readonly StandingMember[], all: readonly StandingMember[]): boolean {
  const voterCount = (members: typeof all): number => members.filter(({ isLearner }) => !isLearner).length;
  return voterCount(some) >= majoritySize(voterCount(all));
}

function refuse(message: string): never {
  throw new ControlRefusal('failedPrecondition', message);
}
