/** Connects to one endpoint, plain or over TLS, within the dial timeout, and explains failures. Knows no HTTP/2. */
import { isIP, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { openSocket, socketReady } from '@synod/network/sockets/open-socket.ts';
import { certificateHostOf, type SocketAddress } from '@synod/network/sockets/socket-address.ts';
import { timerMs } from '@synod/network/timers/timer-clock.ts';
import type { Endpoint } from './endpoint.ts';

export interface TlsOptions {
  readonly authorities: Buffer | undefined;
  readonly certificate: Buffer | undefined;
  readonly key: Buffer | undefined;
  readonly isVerified: boolean;
  /** Whether to use TLS for endpoints without a scheme. */
  readonly isDefault: boolean;
}

/** Why there is no connection. */
export interface DialFailure {
  readonly kind: 'dialFailure';
  readonly text: string;
  /** Trying again may help, for example if no server listens yet. It does not help against a bad certificate. */
  readonly mayPass: boolean;
  /** The time ran out, and nothing else is known. */
  readonly isLate?: boolean;
}

export interface DialOptions {
  readonly tls: TlsOptions;
  readonly timeoutMs: number;
  /** Aborts the attempt. */
  readonly signal?: AbortSignal | undefined;
  /** What to ask for over TLS. Default: HTTP/2. */
  readonly protocol?: 'h2' | 'http/1.1' | 'none';
  /** Default: flags of the command line. */
  readonly nameOf?: NameOfSetting | undefined;
}

/** Never rejects. */
export async function dial(endpoint: Endpoint, options: DialOptions): Promise<Duplex | DialFailure> {
  if (endpoint.address.kind === 'local') return endpoint.address.connect();
  const { tls, timeoutMs, signal, nameOf = nameOfFlag } = options;
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), timerMs(timeoutMs));
  const end = signal === undefined ? late.signal : AbortSignal.any([late.signal, signal]);
  try {
    const plain = await openSocket(endpoint.address, end);
    return (endpoint.isSecure ?? tls.isDefault)
      ? await secured(plain, endpoint.address, options, end)
      : plain;
  } catch (error) {
    if (late.signal.aborted)
      return { kind: 'dialFailure', text: `no answer within ${timeoutMs} ms`, mayPass: true, isLate: true };
    const failure = error as NodeJS.ErrnoException;
    const text =
      tlsFailureText(failure, { hasCertificate: tls.certificate !== undefined, nameOf }) ??
      systemErrorText(failure);
    return { kind: 'dialFailure', text, mayPass: mayErrorPass(failure) };
  } finally {
    clearTimeout(timer);
  }
}

async function secured(
  plain: Socket,
  address: SocketAddress,
  { tls, protocol = 'h2' }: DialOptions,
  signal: AbortSignal,
): Promise<Socket> {
  const { connect: connectSecure } = await import('node:tls');
  const host = 'path' in address ? certificateHostOf(address.path) : address.host;
  try {
    const socket = connectSecure({
      socket: plain,
      host,
      ...(protocol === 'none' ? {} : { ALPNProtocols: [protocol] }),
      rejectUnauthorized: tls.isVerified,
      ...(isIP(host) === 0 ? { servername: host } : {}),
      ...(tls.authorities === undefined ? {} : { ca: tls.authorities }),
      ...(tls.certificate === undefined ? {} : { cert: tls.certificate }),
      ...(tls.key === undefined ? {} : { key: tls.key }),
    });
    return await socketReady(socket, 'secureConnect', signal);
  } catch (error) {
    plain.destroy();
    throw error;
  }
}

/** Whether the endpoint completes a TLS handshake, with any certificate. Sends nothing over the connection. */
export async function speaksTls(endpoint: Endpoint, timeoutMs: number): Promise<boolean> {
  if (endpoint.address.kind === 'local') return false;
  const anybody: TlsOptions = {
    authorities: undefined,
    certificate: undefined,
    key: undefined,
    isVerified: false,
    isDefault: true,
  };
  const socket = await dial({ ...endpoint, isSecure: true }, { tls: anybody, timeoutMs });
  if ('kind' in socket) return false;
  socket.destroy();
  return true;
}

const PASSING_ERRORS: ReadonlyMap<string, string> = new Map([
  ['ECONNREFUSED', 'connection refused'],
  ['ECONNRESET', 'the connection was closed'],
  ['EHOSTUNREACH', 'no route to the host'],
  ['ENETUNREACH', 'no route to the network'],
  ['ENOENT', 'no such socket'],
  ['ETIMEDOUT', 'no answer'],
]);

function mayErrorPass({ code }: NodeJS.ErrnoException): boolean {
  return code !== undefined && PASSING_ERRORS.has(code);
}

function systemErrorText(error: NodeJS.ErrnoException): string {
  const { code } = error;
  if (code === 'ENOTFOUND') return 'no such host';
  const known = code === undefined ? undefined : PASSING_ERRORS.get(code);
  return known ?? (error.message === '' ? (code ?? 'failed') : error.message);
}

export interface TlsFailureOptions {
  /** We had a client certificate to show. */
  readonly hasCertificate: boolean;
  readonly nameOf: NameOfSetting;
}

/** What the user calls a setting, for advice in errors: a flag of a command, or an option of the SDK. */
export type NameOfSetting = (setting: 'endpoints' | 'cacert' | 'cert' | 'key') => string;

export const nameOfFlag: NameOfSetting = (setting) => `--${setting}`;

/** The server rejected our certificate, or the lack of one. */
const CERTIFICATE_ALERT =
  /ALERT_(HANDSHAKE_FAILURE|BAD_CERTIFICATE|CERTIFICATE_\w+|UNKNOWN_CA|UNSUPPORTED_CERTIFICATE|ACCESS_DENIED)$/;
/** We rejected the server's certificate. */
const SERVER_CERTIFICATE = /CERT|SIGNATURE|ISSUER|ALTNAME/;

/**
 * Explains a TLS error and names the setting that helps. OpenSSL's codes tell which side rejected what. Returns
 * undefined for other errors.
 */
export function tlsFailureText(
  { code, message }: NodeJS.ErrnoException,
  options: TlsFailureOptions,
): string | undefined {
  if (code === undefined) return undefined;
  if (CERTIFICATE_ALERT.test(code)) return clientCertificateText(options);
  if (SERVER_CERTIFICATE.test(code))
    return `${message.split(';')[0]}; ${options.nameOf('cacert')} names the authority to trust`;
  if (code === 'ECONNRESET')
    return options.hasCertificate
      ? `the connection was closed; does it speak TLS, and does it accept the client certificate of ${options.nameOf('cert')}?`
      : 'the connection was closed; does it speak TLS, and is the scheme right?';
  if (code === 'EPROTO' || code.startsWith('ERR_SSL')) return 'TLS failed; is the scheme right?';
  return undefined;
}

/** The likely cause if a TLS server closes the connection before it sends anything else. */
export function clientCertificateText({ hasCertificate, nameOf }: TlsFailureOptions): string {
  return hasCertificate
    ? `it does not accept the client certificate of ${nameOf('cert')}; is it of an authority that the server trusts?`
    : `it most likely asks for a client certificate: give ${nameOf('cert')} and ${nameOf('key')}`;
}
