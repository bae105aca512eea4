/**
 * What one part of a member offers to the clients of another: actions with JSON, which the SDK and the command line call
 * on the addresses for clients, and keys that are computed instead of stored.
 */
import type { Caller, CommandResult, RangeQuery, RangeResult, TransactionCommand } from '@synod/coordination';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';

/** Root may call these also at a member without a leader. For that, the client calls with `isLocal: true`. */
export const LOCAL_SERVICES: ReadonlySet<string> = new Set(['health', 'backup', 'recover']);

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

export class OwnCalls {
  keys: ComputedKeys | undefined;
  private readonly services = new Map<string, (call: OwnCall) => Promise<object>>();

  serve(service: string, answer: (call: OwnCall) => Promise<object>): void {
    this.services.set(service, answer);
  }

  /** Rejects with OwnCallError. */
  async call(call: OwnCall): Promise<object> {
    const answer = this.services.get(call.service);
    if (answer === undefined)
      throw new OwnCallError(
        STATUS.unimplemented,
        `this member serves only ${[...this.services.keys()].join(', ')}`,
      );
    return await answer(call);
  }
}
