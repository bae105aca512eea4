/** Reads a PostgreSQL URL, and connects to the first of its hosts that answers. */

import { hash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { connect, isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectSecurely } from 'node:tls';
import { tlsFailureText } from '@synod/client/dial.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { OPERATOR_PARAMETER, OPERATOR_VERSION } from '../proxy/operator-requests.ts';
import { MessageStream } from '../wire/message-stream.ts';
import { int32, message, OPENING } from '../wire/messages.ts';
import { passwordSecret } from '../wire/scram.ts';
import { SqlConnection } from '../wire/sql-connection.ts';
import { devDatabaseUrl, devHostsFile, devPasswordFile } from './dev-password.ts';

export interface DatabaseUrlOption {
  readonly url?: string;
}

export interface DatabaseUrl {
  readonly hosts: readonly { readonly host: string; readonly port: number }[];
  readonly user: string;
  readonly password: string | undefined;
  readonly database: string;
  readonly options: URLSearchParams;
  /** The server is no member. libpq's variables are meant for the cluster, so they do not apply. Logins may be older than SCRAM. */
  readonly isForeign?: true;
}

const DEV_HOSTS = '127.0.0.1:2385,127.0.0.1:2395,127.0.0.1:2405';
const FORM = /^postgres(?:ql)?:\/\/(?:([^:@/]*)(?::([^/]*))?@)?([^/?@]+)(?:\/([^?]*))?(?:\?(.*))?$/;
const SSL_MODES = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'];
const CONNECT_TIMEOUT_MS = 5_000;
/** Longer than a member is silent in a hand-over. */
const SILENCE_MS = 60_000;
const CLEAR_TEXT_LOGIN = 3;
const MD5_LOGIN = 5;

export function databaseUrl({ url = urlOfEnvironment() || devUrl() }: DatabaseUrlOption): DatabaseUrl {
  return parsed(url, process.env['PGPASSWORD']);
}

/** @param password applies if the URL has none */
export function foreignUrl(url: string, password: string): DatabaseUrl {
  return { ...parsed(url, password), isForeign: true };
}

function parsed(url: string, defaultPassword: string | undefined): DatabaseUrl {
  const problem = new Error(
    'the URL must have the form postgres://USER:PASSWORD@HOST:PORT/DATABASE, with %XX for special characters',
  );
  const [, user, password, hosts, database, query] = FORM.exec(url) ?? [];
  if (hosts === undefined || /%(?![\da-f]{2})/i.test(url)) throw problem;
  return {
    hosts: hosts.split(',').map((place) => {
      const [, bracketed, plain, port = '5432'] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(place) ?? [];
      const host = bracketed ?? plain;
      if (host === undefined) throw problem;
      return { host: decodeURIComponent(host), port: Number(port) };
    }),
    user: decodeURIComponent(user || 'postgres'),
    password: password === undefined ? defaultPassword : decodeURIComponent(password),
    database: decodeURIComponent(database || 'postgres'),
    options: new URLSearchParams(query),
  };
}

/** A credentials file has one member in `DATABASE_URL`, and all in `PGHOST` and `PGPORT`. */
function urlOfEnvironment(): string | undefined {
  const { DATABASE_URL: url, PGHOST: hosts = '', PGPORT: ports = '' } = process.env;
  const places = hosts
    .split(',')
    .map((host, at) => `${isIP(host) === 6 ? `[${host}]` : host}:${ports.split(',')[at] ?? ports}`);
  return url?.replace(`@${places[0]}/`, `@${places.join()}/`);
}

function devUrl(): string {
  if (!existsSync(devPasswordFile('.synod')))
    throw new Error('say where the cluster is: --url postgres://postgres:PASSWORD@HOST:PORT');
  const hosts = devHostsFile('.synod');
  return devDatabaseUrl(existsSync(hosts) ? readFileSync(hosts, 'utf8') : DEV_HOSTS, '.synod');
}

/** A connection to a member itself, for the requests of an operator. */
export async function connectAsOperator(url: DatabaseUrl): Promise<SqlConnection> {
  const connection = await connectTo(url, { [OPERATOR_PARAMETER]: OPERATOR_VERSION });
  const socket = connection.stream as Socket;
  socket.setTimeout(SILENCE_MS, () => socket.destroy(new Error('the member has stopped answering')));
  return connection;
}

export async function connectTo(
  url: DatabaseUrl,
  more: Readonly<Record<string, string>> = {},
): Promise<SqlConnection> {
  if (url.password === undefined) throw new Error('give the password in the URL or in PGPASSWORD');
  const bytesOf = (text: string): string => Buffer.from(text).toString('latin1');
  const parameters = {
    user: bytesOf(url.user),
    database: bytesOf(url.database),
    client_encoding: 'UTF8',
    ...more,
  };
  const failures: string[] = [];
  for (const { host, port } of url.hosts) {
    const socket = host.startsWith('/')
      ? connect(`${host}/.s.PGSQL.${port}`)
      : connect({ host, port, noDelay: true });
    try {
      const stream = await withTimeout(secured(socket, host, url), CONNECT_TIMEOUT_MS, 'connecting');
      return await withTimeout(
        SqlConnection.open(
          stream,
          { version: OPENING.version3, parameters },
          passwordSecret(url.password),
          (request) => url.isForeign && olderLogin(request, url),
        ),
        SILENCE_MS,
        'the login',
      );
    } catch (error) {
      socket.destroy();
      failures.push(`${host}:${port}: ${describeFailure(error as Error, url)}`);
    }
  }
  throw new Error(failures.join('; '));
}

function olderLogin(request: Buffer, { user, password }: DatabaseUrl): string | undefined {
  const method = request.readInt32BE();
  if (method !== MD5_LOGIN) return method === CLEAR_TEXT_LOGIN ? password : undefined;
  return `md5${hash('md5', Buffer.concat([Buffer.from(hash('md5', `${password}${user}`)), request.subarray(4)]))}`;
}

function describeFailure(error: NodeJS.ErrnoException, url: DatabaseUrl): string {
  const hasCertificate = optionIn(url, 'sslcert') !== undefined;
  const nameOf = (name: string): string => `${name === 'cacert' ? 'sslrootcert' : `ssl${name}`} in the URL`;
  const ofTls = error.code === 'ECONNRESET' ? undefined : tlsFailureText(error, { hasCertificate, nameOf });
  return ofTls ?? (error.message || String(error.code));
}

/** The options and variables mean what they mean in libpq. */
function optionIn({ options, isForeign }: DatabaseUrl, name: string): string | undefined {
  return options.get(name) ?? (isForeign ? undefined : process.env[`PG${name.toUpperCase()}`]);
}

async function secured(socket: Socket, host: string, url: DatabaseUrl): Promise<Socket> {
  await once(socket, 'connect');
  const option = (name: string): string | undefined => optionIn(url, name);
  const mode = option('sslmode') ?? (option('sslrootcert') === 'system' ? 'verify-full' : 'prefer');
  if (!SSL_MODES.includes(mode)) throw new Error(`sslmode must be one of ${SSL_MODES.join(', ')}`);
  if (mode === 'disable') return socket;
  const server = new MessageStream(socket);
  socket.write(message('', int32(OPENING.tls)));
  const answer = String(await server.take(1));
  server.release();
  if (answer === 'N' && (mode === 'prefer' || mode === 'allow')) return socket;
  if (answer !== 'S')
    throw new Error(
      answer === 'N' ? 'this address has no TLS' : 'this is not an address of --listen-postgres-urls',
    );
  const [ca, cert, key] = ['sslrootcert', 'sslcert', 'sslkey']
    .map(option)
    .map((path) => (path === undefined || path === 'system' ? undefined : readFileSync(path)));
  const secure = connectSecurely({
    socket,
    host,
    ca,
    cert,
    key,
    ...(isIP(host) === 0 && { servername: host }),
    rejectUnauthorized: mode.startsWith('verify') || ca !== undefined,
    checkServerIdentity: mode === 'verify-full' ? checkServerIdentity : () => undefined,
  });
  await once(secure, 'secureConnect');
  return secure;
}
