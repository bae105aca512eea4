/**
 * What the members of a managed cluster share: settings, certificate authorities, and the tokens that let machines in
 * (docs/internals/spec/managed.md). The server encrypts private keys and hashes secrets before they enter the log.
 */
import { latin1Encode, unreachable } from '@synod/consensus';
import { COUNT, FLAG, fieldsOf, LATIN1, listOf, oneOf, optional } from '@synod/consensus/bytes/fields.ts';
import {
  ACCESS_KEY,
  type AccessKey,
  type AccessKeys,
  accessKeysModule,
} from '../access-keys/access-keys-module.ts';
import { authModule } from '../auth/auth-module.ts';
import type { AuthState } from '../auth/auth-state.ts';
import type { Backend } from '../backend/backend.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import type { Revision } from '../state/values.ts';
import { FIRST_TRIAL_VERSION } from '../versions/versions-module.ts';

export type ClusterSettings = Readonly<Record<string, string>>;

/** Certificates are in PEM, the newest first. */
export interface StoredAuthority {
  /** The first one signs. The others were rotated out, and are not retired yet. */
  readonly trusted: readonly string[];
  readonly sealedKey: string;
  /** Each has the key of an authority, signed by the one before. So a party that knows only an older authority accepts the newest. */
  readonly bridges: readonly string[];
}

export interface ClusterSetup {
  /** From 1. Each change raises it by one. */
  readonly version: number;
  readonly settings: ClusterSettings;
  readonly clients: StoredAuthority;
  readonly members: StoredAuthority;
  /** The last one. Only `rotateSecrets` changes it. */
  readonly rotation?: SecretRotation;
}

export const ROTATION_VERSION = 9;

/** In their order. The first two and `applications` say whose old secrets are being revoked. `grace` waits for the operator. */
const ROTATION_STAGES = ['members', 'superusers', 'grace', 'applications', 'done'] as const;

export interface SecretRotation {
  /** A hash of the new line of `cluster.key`. The line itself never enters the log (MC10). */
  readonly keyId: string;
  readonly stage: (typeof ROTATION_STAGES)[number];
  readonly hasGrace: boolean;
  /** The ids of the members that were given the new key. */
  readonly holders: readonly string[];
  /** Those who had access keys when it began. */
  readonly users: readonly string[];
  /** The CAs for clients that it has replaced. */
  readonly formerAuthorities: readonly string[];
}

/** Whether the old credentials of applications still count. */
export function isInGrace({
  stage = 'done',
  hasGrace = false,
}: Partial<Pick<SecretRotation, 'stage' | 'hasGrace'>> = {}): boolean {
  return hasGrace && ROTATION_STAGES.indexOf(stage) <= ROTATION_STAGES.indexOf('grace');
}

export const TOKEN_ROLES = ['voter', 'agent', 'observer'] as const;
export type TokenRole = (typeof TOKEN_ROLES)[number];

export interface StoredToken {
  readonly id: string;
  readonly secretHash: string;
  /** Of the authority with whose retirement it ends. */
  readonly pin: string;
  readonly role: TokenRole;
  /** The roles that its agents get. */
  readonly grants: readonly string[];
  /** Since 1970. */
  readonly expiresMs: number;
}

export type SetupCommand = { readonly module: 'setup' } & (
  | { readonly kind: 'replaceSetup'; readonly setup: ClusterSetup }
  /** As `replaceSetup`. A `rootKey` replaces the access keys of all users with the role root, and all tokens end. */
  | {
      readonly kind: 'rotateSecrets';
      readonly setup: ClusterSetup;
      readonly rotation: SecretRotation;
      readonly rootKey: AccessKey | undefined;
    }
  /** A generation only rises. It outlasts its user, as the user's database role does. */
  | { readonly kind: 'raisePasswordGeneration'; readonly user: string; readonly generation: number }
  | { readonly kind: 'signOutAll' }
  | { readonly kind: 'addToken'; readonly token: StoredToken }
  /** Also deletes the users of its agents. */
  | { readonly kind: 'revokeToken'; readonly id: string }
  | { readonly kind: 'expireToken'; readonly id: string; readonly expiresMs: number }
);

export interface SetupResult {
  readonly kind: 'setupChanged';
  /** False: the setup has another version, or the token is unknown, or its id is in use. */
  readonly isDone: boolean;
  readonly revision: Revision;
}

const SETUP_TABLE = 62;
const TOKENS_TABLE = 63;
const SETUP_KEY = latin1Encode('setup');
const ROTATION_KEY = latin1Encode('rotation');
/** Begins with the byte 1, unlike the other keys of the table. */
const GENERATION_KEY = rowOf(1, TEXT);

const PAIRS = listOf(fieldsOf<{ name: string; value: string }>({ name: TEXT, value: TEXT }));
const AUTHORITY = fieldsOf<StoredAuthority>({
  trusted: listOf(TEXT),
  sealedKey: TEXT,
  bridges: listOf(TEXT),
});
const SETUP = fieldsOf<Omit<ClusterSetup, 'rotation'>>({
  version: COUNT,
  settings: {
    write: (writer, settings) =>
      PAIRS.write(
        writer,
        Object.entries(settings).map(([name, value]) => ({ name, value })),
      ),
    read: (reader) => Object.fromEntries(PAIRS.read(reader).map(({ name, value }) => [name, value])),
  },
  clients: AUTHORITY,
  members: AUTHORITY,
});
const TOKEN = fieldsOf<StoredToken>({
  id: LATIN1,
  secretHash: LATIN1,
  pin: LATIN1,
  role: oneOf(...TOKEN_ROLES),
  grants: listOf(TEXT),
  expiresMs: COUNT,
});
const ROTATION = fieldsOf<SecretRotation>({
  keyId: LATIN1,
  stage: oneOf(...ROTATION_STAGES),
  hasGrace: FLAG,
  holders: listOf(LATIN1),
  users: listOf(TEXT),
  formerAuthorities: listOf(TEXT),
});
const ROTATION_ROW = rowOf(1, ROTATION);
const GENERATION_ROW = rowOf(1, COUNT);
const SETUP_ROW = rowOf(1, SETUP);
const TOKEN_ROW = rowOf(1, TOKEN);

export const setupModule: StateModule<SetupCommand, SetupResult, SetupState> = {
  ...commandTable<SetupCommand>('setup', {
    replaceSetup: [242, { setup: SETUP }],
    addToken: [243, { token: TOKEN }],
    revokeToken: [244, { id: LATIN1 }],
    expireToken: [245, { id: LATIN1, expiresMs: COUNT }],
    rotateSecrets: [252, { setup: SETUP, rotation: ROTATION, rootKey: optional(ACCESS_KEY) }],
    raisePasswordGeneration: [253, { user: TEXT, generation: COUNT }],
    signOutAll: [254, {}],
  }),
  tables: [
    { number: SETUP_TABLE, inNewCluster: 'kept' },
    { number: TOKENS_TABLE, inNewCluster: 'kept' },
  ],
  since: 6,
  // Only group 0 has this module, so the other groups keep their versions.
  revisedIn: FIRST_TRIAL_VERSION,
  newerCommands: {
    rotateSecrets: ROTATION_VERSION,
    raisePasswordGeneration: ROTATION_VERSION,
    signOutAll: ROTATION_VERSION,
  },
  // A full store must still take a higher quota, and a member with a larger disk.
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ backend, state }) => new SetupState(backend, state(authModule), state(accessKeysModule)),
};

/** Undefined: the cluster is not managed. */
export function setupIn(backend: Pick<Backend, 'get'>): ClusterSetup | undefined {
  const row = backend.get(SETUP_TABLE, SETUP_KEY);
  const setup = row && SETUP_ROW.decode(row);
  const rotation = backend.get(SETUP_TABLE, ROTATION_KEY);
  return setup && rotation ? { ...setup, rotation: ROTATION_ROW.decode(rotation) } : setup;
}

/** The role that marks the users of a token's agents. */
export function roleOfToken(id: string): string {
  return `agent-token-${id}`;
}

export class SetupState implements ModuleState<SetupCommand, SetupResult> {
  private readonly backend: Backend;
  private readonly auth: AuthState;
  private readonly keys: AccessKeys;
  private stored: ClusterSetup | undefined;

  constructor(backend: Backend, auth: AuthState, keys: AccessKeys) {
    this.backend = backend;
    this.auth = auth;
    this.keys = keys;
  }

  /** The same object until it changes. */
  get setup(): ClusterSetup | undefined {
    return this.stored;
  }

  token(id: string): StoredToken | undefined {
    return this.tokens().find((token) => token.id === id);
  }

  tokens(): StoredToken[] {
    return Array.from(this.backend.scan(TOKENS_TABLE, {}), ({ value }) => TOKEN_ROW.decode(value));
  }

  usersOfToken(id: string): string[] {
    return this.auth.userNames().filter((name) => this.auth.user(name)!.roles.includes(roleOfToken(id)));
  }

  passwordGeneration(user: string): number {
    const row = this.backend.get(SETUP_TABLE, GENERATION_KEY.encode(user));
    return row === undefined ? 0 : GENERATION_ROW.decode(row);
  }

  load(): void {
    this.stored = setupIn(this.backend);
  }

  apply(entry: EntryInProgress, command: SetupCommand): SetupResult {
    return { kind: 'setupChanged', isDone: this.change(entry, command), revision: entry.current };
  }

  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.auth.rights.refusalOfRoot(caller);
  }

  private change(entry: EntryInProgress, command: SetupCommand): boolean {
    const { auth, backend } = this;
    switch (command.kind) {
      case 'replaceSetup':
      case 'rotateSecrets':
        if (command.setup.version !== (this.stored?.version ?? 0) + 1) return false;
        backend.put(SETUP_TABLE, SETUP_KEY, SETUP_ROW.encode(command.setup));
        if (command.kind === 'rotateSecrets') {
          backend.put(SETUP_TABLE, ROTATION_KEY, ROTATION_ROW.encode(command.rotation));
          if (command.rootKey !== undefined) this.replaceRootKeys(entry, command.rootKey);
        }
        this.load();
        return true;
      case 'raisePasswordGeneration':
        if (command.generation < this.passwordGeneration(command.user)) return false;
        backend.put(
          SETUP_TABLE,
          GENERATION_KEY.encode(command.user),
          GENERATION_ROW.encode(command.generation),
        );
        return true;
      case 'signOutAll':
        auth.signOutAll();
        return true;
      case 'addToken': {
        const { id, role } = command.token;
        if (this.token(id) !== undefined) return false;
        if (role === 'agent') auth.apply(entry, { module: 'auth', kind: 'addRole', role: roleOfToken(id) });
        this.keep(command.token);
        return true;
      }
      case 'revokeToken':
        if (this.token(command.id) === undefined) return false;
        for (const user of this.usersOfToken(command.id))
          auth.apply(entry, { module: 'auth', kind: 'deleteUser', user });
        auth.apply(entry, { module: 'auth', kind: 'deleteRole', role: roleOfToken(command.id) });
        backend.remove(TOKENS_TABLE, latin1Encode(command.id));
        return true;
      case 'expireToken': {
        const token = this.token(command.id);
        if (token !== undefined)
          this.keep({ ...token, expiresMs: Math.min(token.expiresMs, command.expiresMs) });
        return token !== undefined;
      }
      default:
        return unreachable(command);
    }
  }

  private replaceRootKeys(entry: EntryInProgress, key: AccessKey): void {
    const { auth, keys } = this;
    for (const { id, user } of [...keys.byId.values()])
      if (auth.hasRootRole(user)) keys.apply(entry, { module: 'accessKeys', kind: 'deleteAccessKey', id });
    keys.apply(entry, { module: 'accessKeys', kind: 'addAccessKey', key });
    auth.signOutAll();
  }

  private keep(token: StoredToken): void {
    this.backend.put(TOKENS_TABLE, latin1Encode(token.id), TOKEN_ROW.encode(token));
  }
}
