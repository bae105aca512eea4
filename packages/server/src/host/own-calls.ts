/**
 * What one part of a member offers to the clients of another: actions with JSON, which the SDK and the command line call
 * on the addresses for clients, and keys that are computed instead of stored.
 */

import type {
  Caller,
  CommandResult,
  Failure,
  RangeQuery,
  RangeResult,
  TransactionCommand,
} from '@synod/coordination';
import { ControlRefusal } from '@synod/coordination/control/ports.ts';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { crashOnBug } from '../runtime/runtime.ts';

/** Root may call these also at a member without a leader. For that, the client calls with `isLocal: true`. */
export const LOCAL_SERVICES: ReadonlySet<string> = new Set(['health', 'backup', 'recover']);

/** These need no user. Each of their actions checks a token instead, with `admitByToken`. */
export function takesTokens(service: string): boolean {
  return service === 'join' || service.startsWith('join-');
}

export interface OwnCall {
  readonly service: string;
  readonly action: string;
  readonly input: unknown;
  /** The service checks the caller's rights. */
  readonly caller: Caller | undefined;
  /** Equal in all attempts of one call. */
  readonly invocation?: string | undefined;
  readonly client?: WaitingClient;
}

/** Tells a call that its client has hung up. An AbortSignal for each request would cost more than most requests. */
export class WaitingClient {
  isGone = false;
  onGone: (() => void) | undefined;

  hangUp(): void {
    this.isGone = true;
    this.onGone?.();
  }
}

/** A failure whose message is for the client. */
export class OwnCallError extends Error {
  readonly status: StatusCode;

  constructor(status: StatusCode, message: string) {
    super(message);
    this.status = status;
  }
}

/** Users or roles have changed since the caller's token was issued (A5). Clients then sign in again. */
export class StaleCaller extends OwnCallError {
  constructor() {
    super(STATUS.unauthenticated, 'users or roles have changed: sign in again');
  }
}

export function fieldIn({ input }: OwnCall, name: string): unknown {
  return (input as Record<string, unknown> | null)?.[name];
}

/** @throws OwnCallError */
export function textIn(call: OwnCall, name: string): string {
  const value = fieldIn(call, name);
  if (typeof value === 'string') return value;
  throw new OwnCallError(STATUS.invalidArgument, `the call needs a text as \`${name}\``);
}

/** The result of a read or a command. @throws OwnCallError if it failed */
export function answered<Result>(result: Result): Exclude<Result, Failure | ServiceFailure> {
  const failed = result as Failure | ServiceFailure | undefined;
  if (failed?.kind === 'serviceFailure')
    throw new OwnCallError(
      STATUS.unavailable,
      `the cluster did not answer (${failed.detail ?? failed.code}): see \`synod health\``,
    );
  if (failed?.kind !== 'failure') return result as Exclude<Result, Failure | ServiceFailure>;
  if (failed.reason.code === 'authRevisionOld') throw new StaleCaller();
  throw new OwnCallError(
    STATUS.failedPrecondition,
    `the cluster refused the change (${failed.reason.code}): see \`synod health\``,
  );
}

/** Only requests that name the prefix see these keys. Both methods reject with OwnCallError. */
export interface ComputedKeys {
  readonly prefix: string;
  range(query: RangeQuery, caller: Caller | undefined): Promise<RangeResult>;
  /** Undefined: the transaction has none of these keys. */
  transact(
    command: TransactionCommand,
    caller: Caller | undefined,
  ): Promise<CommandResult | ServiceFailure> | undefined;
}

/** What the audit log says about the calls of a service. */
export interface AuditRules {
  /** The actions that get no line. */
  readonly reads: RegExp;
  /** The fields of an input that name its target, and the fields that contain those. None may hold a value or a secret. */
  readonly fields: RegExp;
  /** The same for an output, where the call makes the name. */
  readonly outputFields?: RegExp;
  /** For an action that may find nothing to change. */
  readonly wasIdle?: (action: string, output: () => object | undefined) => boolean;
}

const DEFAULT_AUDIT_RULES: AuditRules = {
  reads: /^(list|show|get)/,
  fields: /^(names?|user|role|member|peerUrls)$/,
};

export class OwnCalls {
  keys: ComputedKeys | undefined;
  /** At an observer or in a namespace: where to find the services that it lacks. */
  elsewhere: (() => string) | undefined;
  private readonly services = new Map<string, (call: OwnCall) => Promise<object>>();
  private readonly auditRules = new Map<string, AuditRules>();

  auditAs(service: string, rules: Partial<AuditRules>): void {
    this.auditRules.set(service, { ...DEFAULT_AUDIT_RULES, ...rules });
  }

  auditRulesOf(service: string): AuditRules {
    return this.auditRules.get(service) ?? DEFAULT_AUDIT_RULES;
  }

  serve(service: string, answer: (call: OwnCall) => Promise<object>): void {
    this.services.set(service, answer);
  }

  /** Rejects with OwnCallError. */
  async call(call: OwnCall): Promise<object> {
    const answer = this.services.get(call.service);
    if (answer === undefined && this.elsewhere !== undefined)
      throw new OwnCallError(STATUS.failedPrecondition, this.elsewhere());
    if (answer === undefined)
      throw new OwnCallError(
        STATUS.unimplemented,
        `this member serves only ${[...this.services.keys()].join(', ')}`,
      );
    try {
      return await answer(call);
    } catch (error) {
      crashOnBug(error);
      throw error instanceof ControlRefusal ? new OwnCallError(STATUS[error.status], error.message) : error;
    }
  }
}
