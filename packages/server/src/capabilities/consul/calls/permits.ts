/** What the caller of a request may do with services, nodes, sessions and events. After a change of rights it permits nothing, so a read with pauses must `check` at its end. */
import {
  type Access,
  type Caller,
  type GuardedName,
  keyOfName,
  MEMBER_CALLER,
  type Rights,
} from '@synod/coordination';
import { permissionDenied } from './consul-error.ts';
import { refusalError } from './refusal-error.ts';

export class Permits {
  private readonly rights: Rights;
  private readonly caller: Caller | undefined;
  /** Whether `sees` has said no. */
  hasHidden = false;

  /** @throws ConsulError as `check` */
  constructor(rights: Rights, caller: Caller | undefined, isAuthEnabled: boolean) {
    this.rights = rights;
    this.caller = isAuthEnabled ? caller : MEMBER_CALLER;
    this.check();
  }

  /** @throws ConsulError if the caller is no user, or was identified before users and roles last changed */
  check(): void {
    const refusal = this.rights.refusalOfNames(this.caller, [], 'read');
    if (refusal !== undefined) throw refusalError(refusal.code);
  }

  /** For lists, which leave out what the caller may not read. */
  sees(kind: GuardedName['kind'], name: string): boolean {
    const isSeen = this.has('read', { kind, name });
    this.hasHidden ||= !isSeen;
    return isSeen;
  }

  has(access: Access, name: GuardedName): boolean {
    return this.rights.refusalOfNames(this.caller, [name], access) === undefined;
  }

  /** @throws ConsulError */
  require(access: Access, ...names: readonly GuardedName[]): void {
    const lacking = names.find((name) => !this.has(access, name));
    if (lacking === undefined) return;
    const key = Buffer.from(keyOfName(lacking), 'latin1').toString();
    throw permissionDenied(
      `this token lacks permission '${lacking.kind}:${access}' on ${JSON.stringify(lacking.name)}: a role grants it as ${key}`,
    );
  }
}
