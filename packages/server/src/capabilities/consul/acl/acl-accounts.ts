/**
 * Users and roles as one request to /v1/acl reads and changes them. They have no place for a description or the text of rules, so those
 * are notes in keys below `//consul/acl/`. A note grants nothing.
 */

import {
  type AuthCommand,
  type AuthFacts,
  type BatchOperation,
  type Failure,
  type Key,
  key,
  NO_FLAGS,
  ROOT,
} from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import { neverOutdated } from '@synod/coordination/state/caller.ts';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import { ConsulCall, readModule } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { fromJson, JsonFields } from '../calls/json.ts';
import { refusalError } from '../calls/refusal-error.ts';
import { uuidFrom } from '../calls/uuid.ts';
import type { KvNames } from '../kv/kv-names.ts';
import { type PolicyRule, parseRules } from './policy-rules.ts';
import { overruledRule } from './rule-spans.ts';

export const MANAGEMENT = { ID: '00000000-0000-0000-0000-000000000001', Name: 'global-management' };

export interface Note {
  readonly fields: JsonFields;
  readonly indexes: { readonly CreateIndex: number; readonly ModifyIndex: number };
}

export class AclAccounts {
  readonly call: ConsulCall;
  readonly names: KvNames;
  /** The member's own state, so it shows each change once that is answered. */
  readonly facts: AuthFacts;

  private constructor(call: ConsulCall, names: KvNames, facts: AuthFacts) {
    this.call = call;
    this.names = names;
    this.facts = facts;
  }

  static async open(call: ConsulCall, names: KvNames): Promise<AclAccounts> {
    const facts = await readModule(
      call.service,
      authModule,
      call.options.mode !== 'stale',
      (auth): AuthFacts => auth,
    );
    // The request changes users and roles itself, and must not begin again for that.
    return new AclAccounts(new ConsulCall({ ...call, caller: neverOutdated(call.caller) }), names, facts);
  }

  /** Every role is a policy. The root role exists even if it was never added. */
  get roles(): readonly string[] {
    return [...new Set([ROOT, ...this.facts.roleNames()])];
  }

  roleWith(field: 'ID' | 'Name', value: string): string | undefined {
    return this.roles.find((role) => linkTo(role)[field] === value);
  }

  answer(value: unknown): ConsulAnswer {
    return json(value, { index: this.facts.revision });
  }

  /** `texts`: what to tell the client about expected failures. */
  async change(
    command: AuthCommand,
    texts: Partial<Record<Failure['reason']['code'], string>> = {},
  ): Promise<void> {
    const result = await this.call.submit(authModule, command);
    if (result.kind !== 'failure') return;
    const text = texts[result.reason.code];
    throw text === undefined ? refusalError(result.reason.code) : new ConsulError(500, text);
  }

  /** By the id of a policy or token. Without fields if there is none, or an etcd client has damaged it. */
  async note(id: string): Promise<Note> {
    const record = await readModule(this.call.service, batchesModule, false, ({ keys }) => {
      const { value = [], createRevision = 1, modRevision = 1 } = keys.recordOf(keyOfNote(id)) ?? {};
      return {
        text: Buffer.from(value).toString(),
        indexes: { CreateIndex: createRevision, ModifyIndex: modRevision },
      };
    });
    try {
      return { fields: new JsonFields(fromJson(record.text)), indexes: record.indexes };
    } catch {
      return { fields: new JsonFields({}), indexes: record.indexes };
    }
  }

  /** Undefined: deletes the note. */
  async setNote(id: string, content: object | undefined): Promise<void> {
    const place = { key: keyOfNote(id), expectedRevision: undefined };
    const operation: BatchOperation =
      content === undefined
        ? { kind: 'delete', ...place }
        : { kind: 'put', ...place, value: Buffer.from(JSON.stringify(content)), flags: NO_FLAGS };
    const result = await this.call.submit(batchesModule, {
      module: 'batches',
      kind: 'run',
      operations: [operation],
      knownDelays: 0,
    });
    if (result.kind === 'failure') throw refusalError(result.reason.code);
  }

  /** The rules of a policy that hold in this datacenter. @throws ConsulError */
  rulesIn(policy: JsonFields): readonly PolicyRule[] {
    const datacenters = policy.texts('Datacenters') ?? [];
    try {
      const rules = parseRules(policy.text('Rules') ?? '');
      return datacenters.length === 0 || datacenters.includes(this.call.member.datacenter) ? rules : [];
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw new ConsulError(500, `Failed to parse ACL rules: ${error.message}`);
    }
  }

  /** @throws ConsulError if a token with these roles, and a policy of `more`, would get rights that Consul denies it */
  async checkTogether(roles: readonly string[], more: readonly PolicyRule[] = []): Promise<void> {
    const notes = await Promise.all(roles.map((role) => this.note(linkTo(role).ID)));
    const all = roles.includes(ROOT) ? [parseRules(MANAGEMENT_RULES)] : [];
    const rule = overruledRule(
      [...notes.map(({ fields }) => this.rulesIn(fields)), more, ...all],
      this.names,
    );
    if (rule === undefined) return;
    throw new ConsulError(
      500,
      `the rule ${rule.kind}${rule.isPrefix ? '_prefix' : ''} ${JSON.stringify(rule.name)} takes away what another policy of the token permits. The policies of a token only add up: put both rules into one policy`,
    );
  }
}

export const MANAGEMENT_RULES = [
  ...['key', 'service', 'node', 'session', 'event'].map((kind) => `${kind}_prefix "" { policy = "write" }`),
  'operator = "write"',
].join('\n');

/** How a token names a policy. */
export function linkTo(role: string): typeof MANAGEMENT {
  return role === ROOT ? MANAGEMENT : { ID: uuidFrom(`policy ${role}`), Name: role };
}

function keyOfNote(id: string): Key {
  return key(`//consul/acl/${id}`);
}
