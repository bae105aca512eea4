/** Checks what an application passes to `connect()`. Opens no connection. */

import { readFileSync } from 'node:fs';
import type { TlsOptions } from '@synod/client/dial.ts';
import { type Endpoint, parseEndpoint } from '@synod/client/endpoint.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { checkMilliseconds, checkOptions, type OptionNames } from './argument-checks.ts';
import type { Cancellable } from './cancellation.ts';
import type { ConnectionEvent } from './connection-events.ts';
import { InvalidError } from './errors.ts';

/** What `connect()` takes beside endpoints. */
export interface ConnectOptions extends Cancellable {
  /** Endpoints of one or more members, as `http://host:2379` or `host:2379`. Default: those of a sourced file of credentials, or a member on this machine. */
  readonly endpoints?: string | readonly string[];
  /** For clusters with authentication. */
  readonly user?: { readonly name: string; readonly password: string };
  /** For endpoints with `https://`. If given, endpoints without a scheme use TLS too. */
  readonly tls?: {
    /** Authorities to trust instead of the system's: PEM text, or the path of a file, which is read again for each connection. */
    readonly ca?: string;
    /** This client's certificate, if the cluster asks for one. */
    readonly cert?: string;
    /** The certificate's key. */
    readonly key?: string;
  };
  /** Time limit for a call, and for finding a member. 5,000 by default. Waiting behind calls that get answers does not count. */
  readonly timeoutMs?: number;
  /**
   * Keeps this application apart from others, as in `shop/`. It begins every key, also those of locks, elections and schedules.
   * Queues, topics and services get it as `shop--`. Letters, digits and `-_./:` are allowed.
   */
  readonly prefix?: string | undefined;
  /** How long `connect()` waits for a cluster that is not up yet. May be `Infinity`. Default: as long as a call. */
  readonly waitMs?: number | undefined;
  /** Hears when a member is found or lost. With it, a connection without calls is tested and restored, too. */
  readonly onConnection?: ((event: ConnectionEvent) => void) | undefined;
}

/** @internal */
export interface ConnectionSettings
  extends Pick<ConnectOptions, 'signal' | 'prefix' | 'waitMs' | 'onConnection'> {
  readonly endpoints: readonly Endpoint[];
  readonly user?: ConnectOptions['user'] | undefined;
  readonly timeoutMs: number;
  readonly tls: TlsOptions;
  /** Default: the system's. */
  readonly clock?: TimerClock;
}

const ENDPOINT_DEFAULT = 'http://127.0.0.1:2379';
const ENDPOINT_REMEDY = 'Name at least one member, as in http://host:2379.';
/** @internal */
export const TIMEOUT_MS = 5_000;
const OPTIONS: OptionNames<ConnectOptions> = {
  endpoints: true,
  user: true,
  tls: true,
  timeoutMs: true,
  prefix: true,
  waitMs: true,
  onConnection: true,
  signal: true,
};

/** @internal @throws InvalidError */
export function settingsOf(given: readonly unknown[]): ConnectionSettings {
  const options = withCredentials(optionsOf(given));
  const { user, timeoutMs = TIMEOUT_MS, signal, prefix, waitMs, onConnection } = options;
  if (waitMs !== 0 && waitMs !== Number.POSITIVE_INFINITY) checkMilliseconds('waitMs', waitMs);
  if (onConnection !== undefined && typeof onConnection !== 'function')
    throw new InvalidError(`\`onConnection\` is of type ${typeof onConnection}`, 'Give a function.');
  checkMilliseconds('timeoutMs', timeoutMs);
  // A variable that is undefined by mistake must not lead to the default endpoint, where another cluster may run.
  const endpoints = endpointsOf('endpoints' in options ? options.endpoints : ENDPOINT_DEFAULT);
  return { endpoints, user, timeoutMs, signal, prefix, waitMs, onConnection, tls: tlsOf(options.tls) };
}

/** @internal Other characters would vanish from the names of queues, and two applications would share them. @throws InvalidError */
export function checkPrefix(prefix: unknown = ''): void {
  if (typeof prefix === 'string' && (prefix === '' || /^[./:]*[\w-][\w./:-]*$/.test(prefix))) return;
  throw new InvalidError(
    `\`prefix\` is ${typeof prefix === 'string' ? JSON.stringify(prefix) : `of type ${typeof prefix}`}`,
    "Give a name with a separator at its end, as in 'shop/'. Letters, digits and -_./: are allowed.",
  );
}

/** Adds what `admin.env` or a file of `synod user credentials` has set. Its secret goes only to the endpoints that it names. */
function withCredentials(options: ConnectOptions): ConnectOptions {
  const {
    SYNOD_ENDPOINTS: endpoints,
    SYNOD_USER: name,
    SYNOD_PASSWORD: password,
    SYNOD_CACERT: ca,
  } = process.env;
  if (!endpoints || !name || !password || !ca) return options;
  const addressOf = ({ text }: Endpoint): string => text.replace('https://', '');
  const named = endpointsOf(endpoints).map(addressOf);
  const isOfCluster =
    !('endpoints' in options) ||
    endpointsOf(options.endpoints).every((one) => named.includes(addressOf(one)));
  return isOfCluster ? { endpoints, user: { name, password }, tls: { ca }, ...options } : options;
}

/** Refuses names that are no options, because a misspelt `endpoints` must not lead to the default endpoint either. */
function optionsOf(given: readonly unknown[]): ConnectOptions {
  if (given.length === 0) return {};
  if (given.length > 1)
    throw new InvalidError(
      'connect() takes one argument',
      'Give the options with the endpoints: connect({ endpoints, user, tls }).',
    );
  const [first] = given;
  // A URL, a Set or a promise has no keys, and would pass for empty options.
  if (Object.prototype.toString.call(first) !== '[object Object]')
    return { endpoints: first as string | readonly string[] };
  checkOptions('connect()', first, OPTIONS);
  return first as ConnectOptions;
}

function endpointsOf(given: unknown): readonly Endpoint[] {
  const texts = [given].flat();
  if (texts.length === 0 || given === '') throw new InvalidError('`endpoints` is empty', ENDPOINT_REMEDY);
  return texts.flatMap((text) => {
    if (typeof text === 'string') return text.split(',').map(endpointOf);
    const what = text === null || text === undefined ? String(text) : `of type ${typeof text}`;
    throw new InvalidError(
      `\`endpoints\` ${Array.isArray(given) ? 'has an element that ' : ''}is ${what}`,
      ENDPOINT_REMEDY,
    );
  });
}

function endpointOf(text: string): Endpoint {
  const endpoint = parseEndpoint(text);
  if (endpoint !== undefined) return endpoint;
  if (text.includes('@'))
    throw new InvalidError(
      'An endpoint has a user or a password in it',
      'Give them as `user: { name, password }`.',
    );
  throw new InvalidError(`'${text}' is not an endpoint`, 'Write it as http://host:2379 or host:2379.');
}

/** @internal */
export function tlsOf(tls?: ConnectOptions['tls']): TlsOptions {
  if (tls !== undefined) checkOptions('`tls`', tls, { ca: true, cert: true, key: true });
  const { ca, cert, key } = tls ?? {};
  if ((cert === undefined) !== (key === undefined))
    throw new InvalidError('`tls` has a certificate without its key, or the other way round', 'Give both.');
  const files = { authorities: pemOf('ca', ca), certificate: pemOf('cert', cert), key: pemOf('key', key) };
  return {
    get authorities() {
      return files.authorities();
    },
    get certificate() {
      return files.certificate();
    },
    get key() {
      return files.key();
    },
    isVerified: true,
    isDefault: tls !== undefined,
  };
}

/**
 * Reads a file again for each new connection, because certificates are renewed while a process runs. If it cannot be read later,
 * the last content counts.
 * @throws InvalidError if it cannot be read now
 */
function pemOf(name: string, given: string | undefined): () => Buffer | undefined {
  if (given === undefined) return () => undefined;
  if (given.includes('-----BEGIN')) {
    const text = Buffer.from(given);
    return () => text;
  }
  let content: Buffer;
  try {
    content = readFileSync(given);
  } catch (error) {
    const remedy = 'Give PEM text, or the path of a file that this process may read.';
    throw new InvalidError(`\`tls.${name}\` cannot be read: ${(error as Error).message}`, remedy, {
      cause: error,
    });
  }
  return () => {
    try {
      content = readFileSync(given);
    } catch {
      // The file may be missing while it is replaced, so its last content stays.
    }
    return content;
  };
}
