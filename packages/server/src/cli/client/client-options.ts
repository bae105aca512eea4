/** Turns the global flags into the options of a client: endpoints, timeouts, user and certificates. */
import type { TlsOptions } from '@synod/client/dial.ts';
import { type Endpoint, parseEndpoint } from '@synod/client/endpoint.ts';
import type { EtcdClientOptions } from '@synod/client/etcd-client.ts';
import { type Dns, findServices, urlOf } from '@synod/network/dns/dns.ts';
import { badArguments, CommandFailure } from '../../terminal/commands/command-failure.ts';
import type { GlobalValues } from '../../terminal/commands/global-flags.ts';
import { EXIT_BAD_CONNECTION, EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import type { Terminal } from '../../terminal/process/terminal.ts';

/** @throws CommandFailure */
export async function clientOptions(
  globals: GlobalValues,
  terminal: Terminal,
  dns: Dns,
): Promise<EtcdClientOptions> {
  return {
    endpoints: (await discoveredEndpoints(globals, terminal, dns)) ?? endpointsOf(globals.endpoints),
    dialTimeoutMs: globals['dial-timeout'],
    commandTimeoutMs: globals['command-timeout'],
    keepaliveTimeMs: globals['keepalive-time'],
    keepaliveTimeoutMs: globals['keepalive-timeout'],
    requestBytesMax: limitOf(globals['max-request-bytes']),
    answerBytesMax: limitOf(globals['max-recv-bytes']),
    token: globals['auth-jwt-token'] || undefined,
    user: globals['auth-jwt-token'] === '' ? await userOf(globals, terminal) : undefined,
    tls: await tlsOf(globals),
  };
}

/** Undefined: no limit. */
function limitOf(given: number): number | undefined {
  return given > 0 ? given : undefined;
}

/** Undefined without --discovery-srv, or if DNS lists no usable endpoint. As in etcdctl, --endpoints applies then. */
async function discoveredEndpoints(
  globals: GlobalValues,
  terminal: Terminal,
  dns: Dns,
): Promise<readonly Endpoint[] | undefined> {
  const domain = globals['discovery-srv'];
  if (domain === '') return undefined;
  const { found, failures } = await findServices(dns, 'etcd-client', {
    domain,
    name: globals['discovery-srv-name'],
  });
  if (failures.length === 2)
    throw new CommandFailure(EXIT_FAILED, `dns lookup errors: ${failures.join(' and ')}`);
  const urls = found.map(urlOf).filter((url) => {
    if (url.startsWith('https:') || globals['insecure-discovery']) return true;
    terminal.error(`ignoring discovered insecure endpoint ${JSON.stringify(url)}\n`);
    return false;
  });
  return urls.length === 0 ? undefined : urls.flatMap(endpointsOf);
}

/** @throws CommandFailure */
export function endpointsOf(text: string): readonly Endpoint[] {
  const given = text.split(',');
  // Ignore a trailing comma.
  const named = given.filter((one) => one.trim() !== '');
  return (named.length === 0 ? given : named).map((one) => {
    const endpoint = parseEndpoint(one);
    if (endpoint === undefined)
      throw badArguments(
        `--endpoints: ${JSON.stringify(one)} is no endpoint; write HOST:PORT or http://HOST:PORT`,
      );
    return endpoint;
  });
}

async function userOf(
  { user, password }: GlobalValues,
  terminal: Terminal,
): Promise<EtcdClientOptions['user']> {
  if (user === '') return undefined;
  // With --password, all of --user is the name, even if it contains a colon.
  if (password !== '') return { name: user, password };
  const colon = user.indexOf(':');
  if (colon < 0) return { name: user, password: await terminal.secret('Password: ') };
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

async function tlsOf(globals: GlobalValues): Promise<TlsOptions> {
  const { cacert, cert, key } = globals;
  if ((cert === '') !== (key === ''))
    throw new CommandFailure(EXIT_BAD_CONNECTION, '--cert and --key go together: give both, or neither');
  const isVerified = !globals['insecure-skip-tls-verify'];
  if (cacert === '' && cert === '')
    return {
      authorities: undefined,
      certificate: undefined,
      key: undefined,
      isVerified,
      isDefault: !globals['insecure-transport'],
    };
  const { readCertificateFiles } = await import('../../terminal/commands/certificate-files.ts');
  return { ...readCertificateFiles({ cacert, cert, key }), isVerified, isDefault: true };
}
