/**
 * Decides what a caller may do: for commands on every member, for reads on the member that answers them
 * (docs/internals/spec/auth.md). Only called while auth is enabled.
 */
import type { ReadonlySortedKeys } from '../order/sorting.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import type { Key, KeySpan } from '../state/values.ts';
import type { Role, User } from './accounts.ts';
import { type Access, type Permission, ROOT } from './auth-commands.ts';
import {
  type GuardedName,
  keyOfName,
  keyOfQueue,
  keyOfTopic,
  reachesQueuesAndFiles,
} from './guarded-names.ts';
import { MergedSpans } from './merged-spans.ts';

/** The users and roles that rights are derived from. */
export interface RightsSource {
  /** Rises with every change of users, roles and permissions. */
  readonly revision: number;
  user(name: string): User | undefined;
  role(name: string): Role | undefined;
  /** The auth revision since which the user was not signed out, as far as this member knows. Differs between members. */
  signedInSince(name: string): number;
}

const NO_CALLER: Refusal = { code: 'userEmpty' };
const UNKNOWN_USER: Refusal = { code: 'userNotFound' };
const DENIED: Refusal = { code: 'permissionDenied' };
const STALE_CALLER: Refusal = { code: 'authRevisionOld' };

type UserRights = Readonly<Record<'keys' | 'queues', Record<Access, MergedSpans>>>;

export class Rights {
  private readonly auth: RightsSource;
  /** By user name: what all roles of the user allow together, as of `cachedRevision`. */
  private readonly cache = new Map<string, UserRights>();
  private cachedRevision = 0;
  /** Written by `ofEntry`. */
  private isInEntry = false;

  constructor(auth: RightsSource) {
    this.auth = auth;
  }

  /** Whether the caller may have been signed out since it was identified (A5). Changes of other users do not count. */
  isOutdated(caller: Caller | undefined): boolean {
    if (caller?.kind !== 'user' || caller.authRevision >= this.auth.revision) return false;
    return this.isInEntry || caller.authRevision < this.auth.signedInSince(caller.name);
  }

  /** Runs the checks of a log entry. All members must decide alike, so here every change outdates a caller. */
  ofEntry<Verdict>(check: () => Verdict): Verdict {
    this.isInEntry = true;
    try {
      return check();
    } finally {
      this.isInEntry = false;
    }
  }

  /** For what needs the root role. Members may do it, too. */
  refusalOfRoot(caller: Caller | undefined): Refusal | undefined {
    if (caller === undefined) return NO_CALLER;
    if (caller.kind === 'member') return undefined;
    const user = this.auth.user(caller.name);
    if (user === undefined) return UNKNOWN_USER;
    return isRoot(user) ? undefined : DENIED;
  }

  /** For what every user may do. */
  refusalOfUser(caller: Caller | undefined): Refusal | undefined {
    if (caller === undefined) return NO_CALLER;
    if (caller.kind === 'member') return undefined;
    return this.auth.user(caller.name) === undefined ? DENIED : undefined;
  }

  /** For what needs a permission for all keys of a span. */
  refusalOfSpan(caller: Caller | undefined, span: KeySpan, access: Access): Refusal | undefined {
    const reach = this.reachOf(caller, access);
    if (!(reach instanceof MergedSpans)) return reach;
    return reach.covers(span) ? undefined : DENIED;
  }

  /** The parts of a span that a caller may access, in key order. */
  permittedParts(caller: Caller | undefined, span: KeySpan, access: Access): readonly KeySpan[] {
    const reach = this.reachOf(caller, access);
    if (reach instanceof MergedSpans) return reach.partsOf(span);
    return reach === undefined ? [span] : [];
  }

  /** As `refusalOfSpan`, for single keys. Without keys, even a caller without rights is permitted. */
  refusalOfKeys(
    caller: Caller | undefined,
    keys: readonly Key[] | ReadonlySortedKeys,
    access: Access,
  ): Refusal | undefined {
    const isSorted = 'firstFrom' in keys;
    if ((isSorted ? keys.size : keys.length) === 0 || this.refusalOfRoot(caller) === undefined)
      return undefined;
    const reach = this.reachOf(caller, access);
    if (!(reach instanceof MergedSpans)) return reach;
    return (isSorted ? reach.hasAll(keys) : keys.every((key) => reach.has(key))) ? undefined : DENIED;
  }

  /** For what needs a user with permissions for all these services, nodes and so on. */
  refusalOfNames(
    caller: Caller | undefined,
    names: readonly GuardedName[],
    access: Access,
  ): Refusal | undefined {
    const reach = this.reachOf(caller, access);
    if (!(reach instanceof MergedSpans)) return reach;
    return names.every((name) => reach.has(keyOfName(name))) ? undefined : DENIED;
  }

  permitsQueue(userName: string, access: Access, queue: string): boolean {
    return this.permitsGuarded(userName, access, keyOfQueue(queue));
  }

  permitsTopic(userName: string, access: Access, topic: string): boolean {
    return this.permitsGuarded(userName, access, keyOfTopic(topic));
  }

  /** Clears the cache, after the state was replaced. */
  forget(): void {
    this.cache.clear();
  }

  private permitsGuarded(userName: string, access: Access, key: Key): boolean {
    const user = this.auth.user(userName);
    return user !== undefined && (isRoot(user) || this.rightsOf(user).queues[access].has(key));
  }

  /** The keys that a caller may access, or why the caller is refused. Undefined: all keys. */
  private reachOf(caller: Caller | undefined, access: Access): MergedSpans | Refusal | undefined {
    if (caller === undefined) return NO_CALLER;
    if (caller.kind === 'member') return undefined;
    if (this.isOutdated(caller)) return STALE_CALLER;
    const user = this.auth.user(caller.name);
    if (user === undefined) return DENIED;
    return isRoot(user) ? undefined : this.rightsOf(user).keys[access];
  }

  private rightsOf(user: User): UserRights {
    if (this.cachedRevision !== this.auth.revision) {
      this.cache.clear();
      this.cachedRevision = this.auth.revision;
    }
    const known = this.cache.get(user.name);
    if (known !== undefined) return known;
    const permissions = user.roles.flatMap((name) => this.auth.role(name)?.permissions ?? []);
    const rights = {
      keys: spansByAccess(permissions),
      queues: spansByAccess(permissions.filter(reachesQueuesAndFiles)),
    };
    this.cache.set(user.name, rights);
    return rights;
  }
}

function isRoot(user: User): boolean {
  return user.roles.includes(ROOT);
}

export function spansByAccess(permissions: readonly Permission[]): Record<Access, MergedSpans> {
  return { read: allowing(permissions, 'read'), write: allowing(permissions, 'write') };
}

function allowing(permissions: readonly Permission[], access: Access): MergedSpans {
  const granted = permissions.filter((one) => one.access === access || one.access === 'readWrite');
  return new MergedSpans(granted.map(({ span }) => span));
}
