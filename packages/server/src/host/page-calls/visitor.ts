/** The person at a page, and what the cluster's roles permit them. Every question is answered by the present users and roles. */
import type { Caller, Key, KeySpan } from '@synod/coordination';
import type { Access } from '@synod/coordination/auth/auth-commands.ts';
import type { GuardedName } from '@synod/coordination/auth/guarded-names.ts';
import type { Rights } from '@synod/coordination/auth/rights.ts';

export interface VisitorStanding {
  readonly caller: Extract<Caller, { kind: 'user' }>;
  readonly rights: Rights;
}

export class Visitor {
  private readonly standing: () => VisitorStanding | undefined;

  /** @param standing returns undefined while authentication is disabled, and throws a PageRefusal once the sign-in has ended */
  constructor(standing: () => VisitorStanding | undefined) {
    this.standing = standing;
  }

  get caller(): VisitorStanding['caller'] | undefined {
    return this.standing()?.caller;
  }

  get isRoot(): boolean {
    const now = this.standing();
    return now?.rights.refusalOfRoot(now.caller) === undefined;
  }

  may(access: Access, keys: readonly Key[]): boolean {
    const now = this.standing();
    return now?.rights.refusalOfKeys(now.caller, keys, access) === undefined;
  }

  mayReadAll(span: KeySpan): boolean {
    const now = this.standing();
    return now?.rights.refusalOfSpan(now.caller, span, 'read') === undefined;
  }

  maySee(...names: readonly GuardedName[]): boolean {
    const now = this.standing();
    return now?.rights.refusalOfNames(now.caller, names, 'read') === undefined;
  }

  /** In key order. */
  readableParts(span: KeySpan): readonly KeySpan[] {
    const now = this.standing();
    return now === undefined ? [span] : now.rights.permittedParts(now.caller, span, 'read');
  }
}
