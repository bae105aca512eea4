/** Decides who may use the doors. Keeps accounts for a moment, so that most requests do not ask the member's thread. */

import type { IncomingMessage } from 'node:http';
import type { AccessKey } from '@synod/coordination/access-keys/access-keys-module.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { isLocalProgram } from '../../../host/http/local-program.ts';
import { DoorRefusal } from '../exchange/door-refusal.ts';
import type { AccountClaim, AccountSource } from './account-lookup.ts';
import { type FileRight, type FileRights, type GuardedPlace, guardsOf, rightsOf } from './file-rights.ts';
import { ACCOUNT_LIFETIME_MS, CACHED_ACCOUNTS_MAX } from './limits.ts';

export interface DoorVisitor {
  /** Empty if the cluster has neither authentication nor access keys. */
  readonly user: string;
  readonly accessKey: AccessKey | undefined;
  readonly may: FileRights;
  /** Rejects unless the user has the right. Sees a right that was granted a moment ago. */
  require(right: FileRight, place: GuardedPlace): Promise<void>;
}

export class DoorAdmission {
  private readonly source: AccountSource;
  private readonly allowsAnonymous: boolean;
  private readonly cached = new Map<string, { readonly visitor: DoorVisitor; readonly endMs: number }>();

  constructor(source: AccountSource, { allowsAnonymous }: { readonly allowsAnonymous: boolean }) {
    this.source = source;
    this.allowsAnonymous = allowsAnonymous;
  }

  /**
   * Undefined: the client must sign in.
   * @param isPageInvited whether a rule of the bucket allows the web page that sent the request
   */
  async admit(
    request: IncomingMessage,
    claim: AccountClaim,
    isPageInvited = false,
  ): Promise<DoorVisitor | undefined> {
    const known = this.cached.get(JSON.stringify(claim));
    const visitor =
      known !== undefined && performance.now() < known.endMs ? known.visitor : await this.lookUp(claim);
    if (visitor?.user !== '' || this.allowsAnonymous) return visitor;
    if (isLocalProgram(request, isPageInvited ? 'all' : 'links')) return visitor;
    throw new DoorRefusal(
      'denied',
      'Without access keys or authentication, this member serves only programs on its own machine. Run `synod access-key add USER`, or start it with --files-allow-anonymous.',
    );
  }

  private async lookUp(claim: AccountClaim): Promise<DoorVisitor | undefined> {
    const endMs = performance.now() + ACCOUNT_LIFETIME_MS;
    const account = await this.source(claim);
    if (account.kind === 'unavailable') throw new FileRefusal('unavailable');
    if (account.kind === 'unknown') return undefined;
    const { name, permissions, accessKey } =
      account.kind === 'user' ? account : ({ name: '', permissions: 'all', accessKey: undefined } as const);
    const may = rightsOf(permissions);
    const visitor: DoorVisitor = {
      user: name,
      accessKey,
      may,
      require: async (right, place) => {
        if (may(right, place)) return;
        const current = await this.lookUp(claim);
        if (current?.user !== name || !current.may(right, place)) throw denial(name, right, place);
      },
    };
    if (this.cached.size >= CACHED_ACCOUNTS_MAX) this.cached.clear();
    this.cached.set(JSON.stringify(claim), { visitor, endMs });
    return visitor;
  }
}

function denial(user: string, right: FileRight, place: GuardedPlace): DoorRefusal {
  const access = right.startsWith('write') ? 'write' : 'read';
  const what = right === access ? 'key' : 'prefix';
  return new DoorRefusal(
    'denied',
    `The user ${user} needs a role that may ${right === 'see' ? 'read or write' : access} the ${what} ${guardsOf(place).join(` and the ${what} `)}, by a permission that begins with //. See \`synod role grant-permission\`.`,
  );
}
