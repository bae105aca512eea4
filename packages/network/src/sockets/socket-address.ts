/**
 * An address to listen on or connect to: a port of a host, or the file of a Unix socket. Names as in Node's own
 * options.
 */
import type { LookupFunction } from 'node:net';
import { lookupHost } from './localhost.ts';

export interface TcpAddress {
  readonly host: string;
  readonly port: number;
  /** Where `host` is known to be. `openSocket` then looks up no name. A certificate must still have `host`. */
  readonly ip?: string;
  /** Whether the address uses TLS. */
  readonly isSecure?: boolean;
}

export interface UnixAddress {
  /** The socket's file, relative to the working directory unless it begins with a slash. */
  readonly path: string;
  readonly isSecure?: boolean;
}

export type SocketAddress = TcpAddress | UnixAddress;

/** The longest path of a socket: what Linux has room for, without the zero at its end. */
export const SOCKET_PATH_BYTES_MAX = 107;

/** Node's options to connect there. */
export function placeOf(
  address: SocketAddress,
):
  | { readonly path: string }
  | { readonly host: string; readonly port: number; readonly lookup: LookupFunction } {
  return 'path' in address
    ? { path: address.path }
    : { host: address.host, port: address.port, lookup: lookupHost };
}

/**
 * The host name that the certificate behind a Unix socket must have: HOST if the file is named HOST:PORT, as in etcd;
 * otherwise localhost.
 */
export function certificateHostOf(path: string): string {
  const name = /([^/]+):\d*$/.exec(path)?.[1];
  return name?.replace(/^\[|\]$/g, '') ?? 'localhost';
}
