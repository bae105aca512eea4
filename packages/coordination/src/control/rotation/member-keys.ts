/** The lines of `cluster.key` at one member or observer: how it gets a new one, and whom its ports still trust meanwhile (MC10, MC12, MC16). */
import { assert } from '@synod/consensus';
import type { AccessKey } from '../../access-keys/access-keys-module.ts';
import { authModule } from '../../auth/auth-module.ts';
import {
  type ClusterSetup,
  isInGrace,
  type SecretRotation,
  type StoredAuthority,
} from '../../setup/setup-module.ts';
import { STANDING_MS } from '../managed/standings.ts';
import type { ControlPorts } from '../ports.ts';
import { question } from '../questions.ts';

/** The member has the key on its disk before it answers (MC10). */
export const OFFER_KEY = question<{ key: string; hasGrace: boolean }, object>(
  'managed-offer-key',
  2 * STANDING_MS,
);
/** No member can connect to an observer, so an observer asks. */
export const FETCH_KEYS = question<object, readonly string[]>('managed-fetch-keys', 2 * STANDING_MS);

/** A member keeps the keys of so many rotations that have not begun. */
const OFFERED_KEYS_MAX = 8;

interface KeyRecord {
  readonly setup: ClusterSetup;
  /** Secret. Keys for rotations that may yet begin. */
  readonly offeredKeys?: readonly string[] | undefined;
}

/** A member's files. Each change is durable when it returns. */
export interface KeyHome {
  /** The lines of `cluster.key`, the newest first. */
  readonly passphrases: readonly string[];
  readonly record: KeyRecord;
  keepPassphrases(passphrases: readonly string[]): void;
  update(change: Partial<KeyRecord>): void;
}

/** The cryptography of a rotation. */
export interface Sealing {
  newKey(): string;
  /** Names a key in public. */
  idOf(key: string): string;
  canOpen(authority: StoredAuthority, keys: readonly string[]): boolean;
  /** Sealed with the first key. One of the others opens `former`. */
  newAuthority(keys: readonly string[], former: StoredAuthority): StoredAuthority;
  rootKey(key: string, secret: string): AccessKey;
}

/** What a member that has missed a rotation needs from another one. */
export interface MissedSecrets {
  readonly setup: ClusterSetup;
  readonly passphrases: readonly string[];
}

export interface KeyParts {
  readonly ports: ControlPorts;
  readonly home: KeyHome;
  readonly sealing: Sealing;
  /** The access keys that were sealed before this rotation. */
  oldKeys(wanted: {
    readonly keyId: string;
    readonly isLinearizable: boolean;
  }): Promise<readonly AccessKey[]>;
}

/** For one start of a member. */
export class MemberKeys {
  readonly parts: KeyParts;
  /** Of the setup that it has got from another member. Its state still has to reach that. */
  private missedVersion = 0;

  constructor(parts: KeyParts) {
    this.parts = parts;
  }

  /** Only at a member. @param objectToGrace why applications must get no grace period here */
  serve(objectToGrace: () => string | undefined): void {
    const { ports, home } = this.parts;
    ports.members.serve(OFFER_KEY, ({ key, hasGrace }) => {
      const objection = hasGrace && objectToGrace();
      if (objection)
        throw new Error(
          `${objection}, so old credentials could read the new secrets. Turn that off, or add --now`,
        );
      this.keepOffered(key);
      return {};
    });
    ports.members.serve(FETCH_KEYS, () =>
      home.record.setup.rotation?.stage === 'members' ? home.passphrases : [],
    );
  }

  /** Whether its state has a setup from before the one that it has got. That would shut it out again. */
  isOutdated({ version }: ClusterSetup): boolean {
    return version < this.missedVersion;
  }

  /** Puts the key of this setup into `cluster.key`. Rejects if it has none: with that setup, the member could not start again. */
  async take(setup: ClusterSetup, fetch?: () => Promise<readonly string[]>): Promise<void> {
    const { home, sealing } = this.parts;
    if (sealing.canOpen(setup.members, home.passphrases)) return;
    const offered = (await fetch?.()) ?? home.record.offeredKeys ?? [];
    const key = offered.find((one) => sealing.canOpen(setup.members, [one]));
    if (key === undefined)
      throw new Error(
        'it lacks the new cluster.key. If this lasts, start it with `synod join` and a new token',
      );
    home.keepPassphrases([key, ...home.passphrases]);
    home.update({ offeredKeys: undefined });
  }

  /**
   * MC16. Lets a member back in that has missed a rotation, without a quorum. Call it often, and never twice at once.
   * @param newest resolves to the first line of the `cluster.key` that the operator or the platform has given it
   * @param askOthers resolves to the answers that this key opens
   */
  async catchUp(
    newest: () => Promise<string | undefined>,
    askOthers: (key: string) => Promise<readonly MissedSecrets[]>,
  ): Promise<void> {
    const { ports, home, sealing } = this.parts;
    if (ports.cluster.service.hasLeader) return;
    const key = await newest();
    if (key === undefined || sealing.canOpen(home.record.setup.members, [key])) return;
    const [missed] = (await askOthers(key))
      .filter(
        ({ setup }) => setup.version > home.record.setup.version && sealing.canOpen(setup.members, [key]),
      )
      .sort((one, other) => other.setup.version - one.setup.version);
    if (missed === undefined) return;
    home.keepPassphrases(missed.passphrases);
    home.update({ setup: { ...missed.setup, settings: home.record.setup.settings }, offeredKeys: undefined });
    this.missedVersion = missed.setup.version;
    ports.log.info('took the secrets of a rotation that it had missed');
  }

  /** The old CA's key can sign any name. So it counts only for users whose old access keys give the same rights anyway (MC12). */
  async usersInGrace(setup: ClusterSetup): Promise<string[]> {
    const { ports, oldKeys } = this.parts;
    const rotation = rotationAt(this.parts, setup);
    if (rotation === undefined || !isInGrace(rotation)) return [];
    const keys = await oldKeys({ keyId: rotation.keyId, isLinearizable: false });
    const users = this.unprivileged([...new Set(keys.map(({ user }) => user))]);
    const auth = ports.cluster.machine.state(authModule);
    assert(
      !users.some((user) => auth.hasRootRole(user)),
      'MC12: the old CA counts for nobody with the role root',
    );
    return users;
  }

  private unprivileged(users: readonly string[]): string[] {
    const auth = this.parts.ports.cluster.machine.state(authModule);
    return users.filter((user) => !auth.hasRootRole(user));
  }

  private keepOffered(key: string): void {
    const { home } = this.parts;
    home.update({ offeredKeys: [key, ...(home.record.offeredKeys ?? [])].slice(0, OFFERED_KEYS_MAX) });
  }
}

/** The last rotation, by default as this member has recorded it. One that was restored without its key does not count. */
export function rotationAt(
  { home, sealing }: Pick<KeyParts, 'home' | 'sealing'>,
  { rotation } = home.record.setup,
): SecretRotation | undefined {
  return home.passphrases.some((one) => sealing.idOf(one) === rotation?.keyId) ? rotation : undefined;
}
