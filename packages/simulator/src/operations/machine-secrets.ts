/** A machine's `cluster.key` and certificates, around the production code of a rotation. Names stand in for the cryptography. */
import { type AccessKey, accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { type ControlPorts, catchUp } from '@synod/coordination/control/ports.ts';
import {
  type KeyHome,
  MemberKeys,
  type MissedSecrets,
  rotationAt,
  type Sealing,
} from '@synod/coordination/control/rotation/member-keys.ts';
import { RotationSteps } from '@synod/coordination/control/rotation/rotation-steps.ts';
import type { ClusterSetup, StoredAuthority } from '@synod/coordination/setup/setup-module.ts';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import type { ManagedMachine, ManagedWorld } from './managed-machine.ts';
import type { OperationMutant } from './operation-mutants.ts';

const UPKEEP_MS = 500;
/** Its id is empty. */
const FIRST_KEY = '!';

/** For one world. A key is its id and an exclamation mark. What a key has sealed shows that id. */
export class NamedSealing implements Sealing {
  private count = 0;

  newKey = (): string => `key ${++this.count}!`;
  idOf = idOf;
  canOpen = ({ sealedKey }: StoredAuthority, keys: readonly string[]): boolean =>
    keys.map(idOf).includes(sealedKey);
  rootKey = (key: string, secret: string): AccessKey => accessKey(ROOT, secret, idOf(key));

  /** An authority has the name of its key, and a bridge that of the authority that has signed it. */
  newAuthority([key]: readonly string[], { sealedKey: former, bridges }: StoredAuthority): StoredAuthority {
    return { trusted: [idOf(key!), former], sealedKey: idOf(key!), bridges: [former, ...bridges] };
  }
}

export const FIRST_AUTHORITY: StoredAuthority = { trusted: [], sealedKey: idOf(FIRST_KEY), bridges: [] };

export function accessKey(user: string, secret: string, keyId: string): AccessKey {
  return { id: secret, user, sealedSecret: keyId, createdMs: 0 };
}

/** As the handshake between two members with these setups. */
export function trustEachOther({ members: one }: ClusterSetup, { members: other }: ClusterSetup): boolean {
  const accepts = ({ sealedKey, trusted }: StoredAuthority, peer: StoredAuthority): boolean =>
    [sealedKey, ...trusted].some((name) => name === peer.sealedKey || peer.bridges.includes(name));
  return one.sealedKey === other.sealedKey || (accepts(one, other) && accepts(other, one));
}

export class MachineSecrets implements KeyHome {
  /** Durable, as the next one. */
  passphrases: readonly string[] = [FIRST_KEY];
  private offeredKeys: readonly string[] | undefined;
  /** Of the latest life, as the next one. */
  keys!: MemberKeys;
  steps!: RotationSteps;
  private readonly machine: ManagedMachine;

  constructor(machine: ManagedMachine) {
    this.machine = machine;
  }

  get record(): KeyHome['record'] {
    return { setup: this.machine.setup, offeredKeys: this.offeredKeys };
  }

  keepPassphrases(passphrases: readonly string[]): void {
    this.passphrases = passphrases;
  }

  update(change: Partial<KeyHome['record']>): void {
    const { setup, offeredKeys } = { ...this.record, ...change };
    this.machine.setup = setup;
    this.offeredKeys = offeredKeys;
  }

  /** Whether the key is anywhere on its disk. */
  has(keyId: string): boolean {
    return [...this.passphrases, ...(this.offeredKeys ?? [])].map(idOf).includes(keyId);
  }

  opens({ sealedSecret }: AccessKey): boolean {
    return this.passphrases.map(idOf).includes(sealedSecret);
  }

  /** For each life. */
  attach(ports: ControlPorts, world: ManagedWorld, mutant: OperationMutant | undefined): void {
    const sealing = world.sealing!;
    const keys = new MemberKeys({
      ports,
      home: this,
      sealing,
      oldKeys: async ({ keyId, isLinearizable }) => {
        if (isLinearizable && !(await catchUp(ports.cluster))) throw new Error('the cluster did not answer');
        const ids = this.passphrases.map(idOf);
        const newIds = ids.slice(0, ids.indexOf(keyId) + 1);
        const { byId } = ports.cluster.machine.state(accessKeysModule);
        return [...byId.values()].filter(({ sealedSecret }) => !newIds.includes(sealedSecret));
      },
    });
    const steps = new RotationSteps({
      ...keys.parts,
      observersMs: () => 0,
      closingMs: 2 * UPKEEP_MS,
      revokeElsewhere: () => ports.sleep(UPKEEP_MS * ports.random()),
    });
    Object.assign(this, { keys, steps });
    keys.serve(() => undefined);
    mutant?.secrets?.(this);
    const askOthers = async (key: string): Promise<MissedSecrets[]> => {
      const { around, place } = this.machine;
      const answers = world.hosts
        .filter((host) => host.state === 'up' && !host.isPaused && around.network.isLinked(place, host.place))
        .flatMap(({ secrets }) => secrets.sealedSetup(key) ?? []);
      await ports.sleep(UPKEEP_MS * ports.random());
      return answers;
    };
    const tasks = new Tasks(ports, ports.log);
    // The life does not run yet.
    this.machine.around.queue.after(0, () => {
      if (this.machine.life !== ports.cluster) return;
      tasks.repeat('go on with the rotation of secrets', UPKEEP_MS, () => {
        const isKnown = this.machine.isServing && this.machine.settings?.seen !== undefined;
        return isKnown && steps.advance();
      });
      tasks.repeat('get the secrets of a rotation that it has missed', UPKEEP_MS, () =>
        keys.catchUp(async () => this.passphrases[0], askOthers),
      );
    });
  }

  /** What a member with this key can read of its answer. */
  sealedSetup(key: string): MissedSecrets | undefined {
    const { passphrases, record } = this;
    const opens = rotationAt(this.keys.parts) !== undefined && passphrases[0] === key;
    return opens ? { setup: record.setup, passphrases } : undefined;
  }
}

function idOf(key: string): string {
  return key.slice(0, -1);
}
