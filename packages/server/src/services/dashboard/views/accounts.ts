/** Users and roles. As for other clients, root sees all of them, and other users see their own. */
import { prefixEnd } from '@synod/client/key-range.ts';
import { ALL_AFTER, type KeySpan } from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { ShownAccounts, ShownPermission } from '@synod/dashboard/api/calls.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';

export function listAccounts(call: PageCall): Promise<ShownAccounts> {
  return call.read(authModule, (auth) => {
    const { isRoot, caller } = call.visitor;
    const users = (isRoot ? auth.userNames() : [caller!.name]).map((name) => auth.user(name)!);
    const roleNames = isRoot ? auth.roleNames() : users.flatMap(({ roles }) => roles);
    return {
      isComplete: isRoot,
      users: users.map(({ name, roles, passwordHash }) => ({
        name,
        roles,
        hasPassword: passwordHash !== undefined,
      })),
      roles: roleNames.map((name) => ({
        name,
        permissions: (auth.role(name)?.permissions ?? []).map(({ access, span }) => ({
          access,
          extent: extentOf(span),
          from: span.from,
          to: span.to ?? '',
        })),
      })),
    };
  });
}

function extentOf({ from, to }: KeySpan): ShownPermission['extent'] {
  if (to === undefined) return 'key';
  if (to === ALL_AFTER) return from <= '\0' ? 'all' : 'from';
  return to === prefixEnd(from) ? 'prefix' : 'range';
}
