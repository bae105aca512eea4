/** The commands that change users, roles and permissions, and their results. They carry hashes, never passwords. */
import type { FailureOf, KeySpan, Revision } from '../state/values.ts';

export type AuthCommand = { readonly module: 'auth' } & (
  | { readonly kind: 'enable' | 'disable' }
  /**
   * The password was correct at `authRevision`. Makes the user's token known to every member. The full token ends
   * with the log index of this command.
   */
  | {
      readonly kind: 'signIn';
      readonly user: string;
      readonly authRevision: number;
      readonly token: string;
    }
  /** Without a hash the user has no password and can sign in with a certificate only. */
  | { readonly kind: 'addUser'; readonly user: string; readonly passwordHash: string | undefined }
  | { readonly kind: 'changePassword'; readonly user: string; readonly passwordHash: string }
  | { readonly kind: 'deleteUser'; readonly user: string }
  | { readonly kind: 'grantRole' | 'revokeRole'; readonly user: string; readonly role: string }
  | { readonly kind: 'addRole' | 'deleteRole'; readonly role: string }
  | { readonly kind: 'grantPermission'; readonly role: string; readonly permission: Permission }
  | { readonly kind: 'revokePermission'; readonly role: string; readonly span: KeySpan }
  /** These two replace all at once, so that no request sees a part of the change. */
  | {
      readonly kind: 'replacePermissions';
      readonly role: string;
      readonly permissions: readonly Permission[];
    }
  | { readonly kind: 'replaceRoles'; readonly user: string; readonly roles: readonly string[] }
);

export type AuthResult =
  | { readonly kind: 'authChanged'; readonly revision: Revision }
  | { readonly kind: 'signedIn'; readonly token: string; readonly revision: Revision }
  | FailureOf<AuthFailure>;

export type AuthFailure =
  /** The request needs a caller and names none, or a new user has no name. */
  | { readonly code: 'userEmpty' }
  | { readonly code: 'permissionDenied' }
  /** Users or roles changed since the caller was identified. Identify the caller again. */
  | { readonly code: 'authRevisionOld' }
  | { readonly code: 'authNotEnabled' }
  | { readonly code: 'authenticationFailed' }
  | { readonly code: 'rootUserMissing' }
  | { readonly code: 'rootRoleMissing' }
  | { readonly code: 'userExists' }
  | { readonly code: 'userNotFound' }
  | { readonly code: 'roleEmpty' }
  | { readonly code: 'roleExists' }
  | { readonly code: 'roleNotFound' }
  | { readonly code: 'roleNotGranted' }
  | { readonly code: 'permissionNotGranted' }
  /** The change would leave no user with root rights, or the permission covers no key. */
  | { readonly code: 'authManagementInvalid' };

export type Access = 'read' | 'write';

/** What a role may do with a span of keys. */
export interface Permission {
  readonly access: Access | 'readWrite';
  /** Exactly as granted: a permission is listed and revoked by these bounds. */
  readonly span: KeySpan;
}

/** The role with every right, whatever permissions it has, and the user who keeps that role while auth is enabled. */
export const ROOT = 'root';
