/**
 * How an endpoint of Consul's API is registered: one line in a table, with a handler. The listener has checked the token, the common
 * parameters and the size of the body before it calls the handler.
 */
import type { ConsulAnswer } from './answer.ts';
import type { ConsulCall } from './consul-call.ts';

/**
 * While authentication is enabled. `public`: no caller is needed. `keys`: rights to keys are checked by the service or the log, which
 * get `call.caller`. `user`: any user, whose rights to names the handler or the log checks. `root`: users with the root role.
 */
export type RouteAccess = 'public' | 'keys' | 'user' | 'root';

export interface ConsulRoute {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Such as `/v1/session/info/:id`. `:id` matches one part of the path, and `*key` at the end the whole rest, which may be empty. */
  readonly path: string;
  readonly access: RouteAccess;
  /** Default: BODY_BYTES_MAX. */
  readonly bodyBytesMax?: number;
  /** The handler reads a body of any size from `bodyStream`. */
  readonly streamsBody?: true;
  /** What a larger body is answered, with 413. `bytes`: its size. Default: a text of our own. */
  readonly bodyTooLarge?: (bytes: number) => string;
  /** Throws ConsulError, or rejects with it, to refuse the request. */
  readonly handler: (call: ConsulCall) => ConsulAnswer | Promise<ConsulAnswer>;
}
