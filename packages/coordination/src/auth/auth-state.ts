/**
 * Users, roles and permissions, changed by commands from the log, the same on every member (docs/internals/spec/auth.md). It
 * hashes no passwords and checks no tokens: the server does both before it calls. No command makes it throw (S10).
 */
import { unreachable } from '@synod/consensus';
import type { Backend, BackendReader } from '../backend/backend.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { atOnce, type LoadSteps } from '../state/load-steps.ts';
import type { AuthChange } from '../state/state-changes.ts';
import type { EntryInProgress, ModuleState } from '../state/state-module.ts';
import { TextMap } from '../state/text-map.ts';
import { ALL_AFTER, type KeySpan } from '../state/values.ts';
import { AccountStore, byCodePoints, type Role, type User } from './accounts.ts';
import {
  type AuthCommand,
  type AuthFailure,
  type AuthResult,
  type Permission,
  ROOT,
} from './auth-commands.ts';
import { Rights } from './rights.ts';

/** Undefined if the change was made. */
type Outcome = AuthFailure | undefined;
type SignIn = Extract<AuthCommand, { readonly kind: 'signIn' }>;

/** A simple token in etcd's form. A member that has not applied this log index yet knows that the token may exist. */
export function tokenAt(token: string, logIndex: number): string {
  return `${token}.${logIndex}`;
}

export class AuthState implements ModuleState<AuthCommand, AuthResult> {
  /** Decides for every module what a caller may do. */
  readonly rights: Rights;
  /** Called inside the command that deletes a user. For modules whose rows belong to users. */
  readonly atUserDeleted: ((name: string) => void)[] = [];
  /** Called inside `signOutAll`. */
  readonly atAllSignedOut: (() => void)[] = [];
  private readonly backend: BackendReader;
  private readonly accounts: AccountStore;
  private readonly changed: (change: AuthChange) => void;
  /** By user: the revision that added the user or signed it out last. Not durable, so no command may depend on it. */
  private readonly signedOutAt = new TextMap<string, number>();
  /** The same for all users. The state does not say what happened before it was loaded. Not durable. */
  private allSignedOutAt = 0;

  /** `changed` is called inside commands that create or invalidate tokens, never while rows are loaded. */
  constructor(
    backend: Pick<Backend, 'get' | 'scan' | 'put' | 'remove'>,
    changed: (change: AuthChange) => void,
  ) {
    this.backend = backend;
    this.accounts = new AccountStore(backend);
    this.changed = changed;
    this.rights = new Rights(this);
  }

  load(): void {
    atOnce(this.prepareLoad(this.backend))();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const loadAccounts = yield* this.accounts.prepareLoad(rows);
    return () => {
      loadAccounts();
      this.rights.forget();
      this.signedOutAt.clear();
      this.allSignedOutAt = this.revision;
    };
  }

  get isEnabled(): boolean {
    return this.accounts.settings.isEnabled;
  }

  get revision(): number {
    return this.accounts.settings.revision;
  }

  user(name: string): User | undefined {
    return this.accounts.user(name);
  }

  signedInSince(name: string): number {
    if (this.user(name) === undefined) return this.revision;
    return Math.max(this.allSignedOutAt, this.signedOutAt.get(name) ?? 0);
  }

  hasRootRole(user: string): boolean {
    return this.user(user)?.roles.includes(ROOT) === true;
  }

  role(name: string): Role | undefined {
    return this.accounts.role(name);
  }

  userNames(): string[] {
    return this.accounts.userNames();
  }

  roleNames(): string[] {
    return this.accounts.roleNames();
  }

  apply(entry: EntryInProgress, command: AuthCommand): AuthResult {
    const reason = this.change(command, entry.index);
    if (reason !== undefined) return { kind: 'failure', reason, revision: entry.current };
    if (command.kind === 'signIn')
      return { kind: 'signedIn', token: tokenAt(command.token, entry.index), revision: entry.current };
    return { kind: 'authChanged', revision: entry.current };
  }

  /** A sign-in has no caller yet. The server compared the password before it proposed the command. */
  refusal(caller: Caller | undefined, command: AuthCommand): Refusal | undefined {
    return command.kind === 'signIn' ? undefined : this.rights.refusalOfRoot(caller);
  }

  /** Ends the tokens of a user, as a new password does. Only inside a command. */
  signOut(user: string): void {
    this.changed({ kind: 'signedOut', user });
    this.raiseRevision();
    if (this.user(user) !== undefined) this.signedOutAt.set(user, this.revision);
  }

  /** Ends every token, and the streams that were opened with one. Only inside a command. */
  signOutAll(): void {
    this.changed({ kind: 'allSignedOut' });
    for (const tell of this.atAllSignedOut) tell();
    this.raiseRevision();
    this.allSignedOutAt = this.revision;
  }

  /** `logIndex`: of the command's entry. */
  private change(command: AuthCommand, logIndex: number): Outcome {
    switch (command.kind) {
      case 'enable':
        return this.enable();
      case 'disable':
        return this.disable();
      case 'signIn':
        return this.signIn(command, logIndex);
      case 'addUser':
        return this.addUser(command.user, command.passwordHash);
      case 'changePassword':
        return this.changePassword(command.user, command.passwordHash);
      case 'deleteUser':
        return this.deleteUser(command.user);
      case 'grantRole':
        return this.grantRole(command.user, command.role);
      case 'revokeRole':
        return this.revokeRole(command.user, command.role);
      case 'addRole':
        return this.addRole(command.role);
      case 'deleteRole':
        return this.deleteRole(command.role);
      case 'grantPermission':
        return this.grantPermission(command.role, command.permission);
      case 'revokePermission':
        return this.revokePermission(command.role, command.span);
      case 'replacePermissions':
        return this.replacePermissions(command.role, command.permissions);
      case 'replaceRoles':
        return this.replaceRoles(command.user, command.roles);
      default:
        return unreachable(command);
    }
  }

  /** Requires a root user with the root role: without one, no user could disable auth again (A2). */
  private enable(): Outcome {
    if (this.isEnabled) return undefined;
    const root = this.accounts.user(ROOT);
    if (root === undefined) return { code: 'rootUserMissing' };
    if (!root.roles.includes(ROOT)) return { code: 'rootRoleMissing' };
    this.accounts.saveSettings({ isEnabled: true, revision: this.revision });
    return undefined;
  }

  private disable(): Outcome {
    if (!this.isEnabled) return undefined;
    this.accounts.saveSettings({ isEnabled: false, revision: this.revision + 1 });
    this.changed({ kind: 'disabled' });
    this.allSignedOutAt = this.revision;
    return undefined;
  }

  /** Fails if anything changed since the password was compared, because that password may no longer be valid (A7). */
  private signIn({ user, authRevision, token }: SignIn, logIndex: number): Outcome {
    if (!this.isEnabled) return { code: 'authNotEnabled' };
    if (authRevision !== this.revision) return { code: 'authRevisionOld' };
    if (this.accounts.user(user) === undefined) return { code: 'authenticationFailed' };
    this.changed({ kind: 'signedIn', user, token: tokenAt(token, logIndex) });
    return undefined;
  }

  private addUser(name: string, passwordHash: string | undefined): Outcome {
    if (name === '') return { code: 'userEmpty' };
    if (this.accounts.user(name) !== undefined) return { code: 'userExists' };
    this.keepUser({ name, passwordHash, roles: [] });
    this.signedOutAt.set(name, this.revision);
    return undefined;
  }

  /** A user without a password does not get one. The command still succeeds, as in etcd. */
  private changePassword(name: string, passwordHash: string): Outcome {
    const user = this.accounts.user(name);
    if (user === undefined) return { code: 'userNotFound' };
    const kept = user.passwordHash === undefined ? undefined : passwordHash;
    this.accounts.putUser({ ...user, passwordHash: kept });
    this.signOut(name);
    return undefined;
  }

  private deleteUser(name: string): Outcome {
    if (this.isEnabled && name === ROOT) return { code: 'authManagementInvalid' };
    if (this.accounts.user(name) === undefined) return { code: 'userNotFound' };
    this.accounts.removeUser(name);
    for (const forget of this.atUserDeleted) forget(name);
    this.signedOutAt.delete(name);
    this.signOut(name);
    return undefined;
  }

  private grantRole(name: string, role: string): Outcome {
    const user = this.accounts.user(name);
    if (user === undefined) return { code: 'userNotFound' };
    if (role !== ROOT && this.accounts.role(role) === undefined) return { code: 'roleNotFound' };
    if (user.roles.includes(role)) return undefined;
    return this.keepUser({ ...user, roles: [...user.roles, role].sort(byCodePoints) });
  }

  private revokeRole(name: string, role: string): Outcome {
    if (this.isEnabled && name === ROOT && role === ROOT) return { code: 'authManagementInvalid' };
    const user = this.accounts.user(name);
    if (user === undefined) return { code: 'userNotFound' };
    if (!user.roles.includes(role)) return { code: 'roleNotGranted' };
    return this.keepUser(without(user, role));
  }

  private replaceRoles(name: string, roles: readonly string[]): Outcome {
    if (this.isEnabled && name === ROOT && !roles.includes(ROOT)) return { code: 'authManagementInvalid' };
    const user = this.accounts.user(name);
    if (user === undefined) return { code: 'userNotFound' };
    if (roles.some((role) => role !== ROOT && this.accounts.role(role) === undefined))
      return { code: 'roleNotFound' };
    return this.keepUser({ ...user, roles: [...new Set(roles)].sort(byCodePoints) });
  }

  /** The permissions must be sorted by their first keys, and these must differ. */
  private replacePermissions(name: string, permissions: readonly Permission[]): Outcome {
    const isValid = permissions.every(
      ({ span }, at) => canBeGranted(span) && (permissions[at - 1]?.span.from ?? '') < span.from,
    );
    if (!isValid) return { code: 'authManagementInvalid' };
    if (this.accounts.role(name) === undefined) return { code: 'roleNotFound' };
    return this.keepRole({ name, permissions });
  }

  private addRole(name: string): Outcome {
    if (name === '') return { code: 'roleEmpty' };
    if (this.accounts.role(name) !== undefined) return { code: 'roleExists' };
    return this.keepRole({ name, permissions: [] });
  }

  /** Also takes the role away from its users. */
  private deleteRole(name: string): Outcome {
    if (this.isEnabled && name === ROOT) return { code: 'authManagementInvalid' };
    if (this.accounts.role(name) === undefined) return { code: 'roleNotFound' };
    this.accounts.removeRole(name);
    for (const userName of this.accounts.userNames()) {
      const user = this.accounts.user(userName)!;
      if (user.roles.includes(name)) this.accounts.putUser(without(user, name));
    }
    return this.raiseRevision();
  }

  /** A role has one permission for each span. A new one replaces it. */
  private grantPermission(name: string, permission: Permission): Outcome {
    if (!canBeGranted(permission.span)) return { code: 'authManagementInvalid' };
    const role = this.accounts.role(name);
    if (role === undefined) return { code: 'roleNotFound' };
    const permissions = [...role.permissions];
    const at = permissions.findIndex(({ span }) => sameSpan(span, permission.span));
    if (at >= 0) permissions[at] = permission;
    else {
      const behind = permissions.findIndex(({ span }) => span.from > permission.span.from);
      permissions.splice(behind < 0 ? permissions.length : behind, 0, permission);
    }
    return this.keepRole({ name, permissions });
  }

  private revokePermission(name: string, span: KeySpan): Outcome {
    const role = this.accounts.role(name);
    if (role === undefined) return { code: 'roleNotFound' };
    const permissions = role.permissions.filter((permission) => !sameSpan(permission.span, span));
    if (permissions.length === role.permissions.length) return { code: 'permissionNotGranted' };
    return this.keepRole({ name, permissions });
  }

  private keepUser(user: User): Outcome {
    this.accounts.putUser(user);
    return this.raiseRevision();
  }

  private keepRole(role: Role): Outcome {
    this.accounts.putRole(role);
    return this.raiseRevision();
  }

  private raiseRevision(): Outcome {
    this.accounts.saveSettings({ isEnabled: this.isEnabled, revision: this.revision + 1 });
    return undefined;
  }
}

function without(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((name) => name !== role) };
}

function sameSpan(a: KeySpan, b: KeySpan): boolean {
  return a.from === b.from && a.to === b.to;
}

/** Whether the span can hold a key. There is no empty key. */
function canBeGranted({ from, to }: KeySpan): boolean {
  return from !== '' && (to === undefined || to === ALL_AFTER || from < to);
}
