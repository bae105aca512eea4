/**
 * The current users and roles, in memory and in rows of the store. AuthState decides what changes them, and Rights
 * what they allow. A row's key is a number given to the user or role at its creation, because names may be too long
 * for a key.
 */
import { type Backend, type BackendReader, TABLE } from '../backend/backend.ts';
import { eachRow, type LoadSteps } from '../state/load-steps.ts';
import {
  type AuthSettings,
  decodeRole,
  decodeSettings,
  decodeUser,
  encodeRole,
  encodeSettings,
  encodeUser,
  ROW_KIND,
  rowKey,
  SETTINGS_ROW_KEY,
} from './account-rows.ts';
import type { Permission } from './auth-commands.ts';

export interface User {
  readonly name: string;
  /** A bcrypt hash. Undefined if the user has no password and signs in with a certificate. */
  readonly passwordHash: string | undefined;
  /** Sorted by name. */
  readonly roles: readonly string[];
}

export interface Role {
  readonly name: string;
  /** Sorted by first key. Those with the same first key are in the order of their grants. */
  readonly permissions: readonly Permission[];
}

interface Kept<Account> {
  readonly account: Account;
  readonly rowNumber: number;
}

type Rows = Pick<Backend, 'put' | 'remove'>;

export class AccountStore {
  private readonly backend: Rows;
  /** By name. Durable. */
  private users = new Map<string, Kept<User>>();
  private roles = new Map<string, Kept<Role>>();
  /** Durable with the next `saveSettings`, which ends every change. */
  private saved: AuthSettings = NEW_CLUSTER;

  constructor(backend: Rows) {
    this.backend = backend;
  }

  /** @throws MalformedBytes when a row is not what this version wrote. */
  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const next = new AccountStore(this.backend);
    yield* eachRow(rows, TABLE.auth, ({ key, value }) => {
      const { kind, rowNumber } = rowKey.read(key);
      if (kind === ROW_KIND.settings) next.saved = decodeSettings(value);
      else if (kind === ROW_KIND.user) {
        const account = decodeUser(value);
        next.users.set(account.name, { account, rowNumber });
      } else {
        const account = decodeRole(value);
        next.roles.set(account.name, { account, rowNumber });
      }
    });
    return () => {
      this.users = next.users;
      this.roles = next.roles;
      this.saved = next.saved;
    };
  }

  get settings(): Omit<AuthSettings, 'lastRowNumber'> {
    return this.saved;
  }

  saveSettings(settings: Omit<AuthSettings, 'lastRowNumber'>): void {
    this.saved = { ...this.saved, ...settings };
    this.backend.put(TABLE.auth, SETTINGS_ROW_KEY, encodeSettings(this.saved));
  }

  user(name: string): User | undefined {
    return this.users.get(name)?.account;
  }

  role(name: string): Role | undefined {
    return this.roles.get(name)?.account;
  }

  userNames(): string[] {
    return [...this.users.keys()].sort(byCodePoints);
  }

  roleNames(): string[] {
    return [...this.roles.keys()].sort(byCodePoints);
  }

  putUser(user: User): void {
    const rowNumber = this.users.get(user.name)?.rowNumber ?? this.newRowNumber();
    this.users.set(user.name, { account: user, rowNumber });
    this.backend.put(TABLE.auth, rowKey.write(ROW_KIND.user, rowNumber), encodeUser(user));
  }

  putRole(role: Role): void {
    const rowNumber = this.roles.get(role.name)?.rowNumber ?? this.newRowNumber();
    this.roles.set(role.name, { account: role, rowNumber });
    this.backend.put(TABLE.auth, rowKey.write(ROW_KIND.role, rowNumber), encodeRole(role));
  }

  removeUser(name: string): void {
    const kept = this.users.get(name);
    if (kept === undefined) return;
    this.users.delete(name);
    this.backend.remove(TABLE.auth, rowKey.write(ROW_KIND.user, kept.rowNumber));
  }

  removeRole(name: string): void {
    const kept = this.roles.get(name);
    if (kept === undefined) return;
    this.roles.delete(name);
    this.backend.remove(TABLE.auth, rowKey.write(ROW_KIND.role, kept.rowNumber));
  }

  private newRowNumber(): number {
    const lastRowNumber = this.saved.lastRowNumber + 1;
    this.saved = { ...this.saved, lastRowNumber };
    return lastRowNumber;
  }
}

/** A new cluster has auth revision 1, as in etcd. */
const NEW_CLUSTER: AuthSettings = { isEnabled: false, revision: 1, lastRowNumber: 0 };

/** Compares by code point, which is the order of UTF-8 bytes. etcd lists names in this order. */
export function byCodePoints(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const left = a.charCodeAt(i);
    const right = b.charCodeAt(i);
    if (left !== right) return inCodePointOrder(left) - inCodePointOrder(right);
  }
  return a.length - b.length;
}

const SURROGATES_FROM = 0xd800;
const SURROGATES_END = 0xe000;
const UNITS = 0x10000;

/** Sorts surrogates last, because they stand for code points above all that one UTF-16 unit can hold. */
function inCodePointOrder(unit: number): number {
  return unit >= SURROGATES_FROM && unit < SURROGATES_END ? unit + UNITS : unit;
}
