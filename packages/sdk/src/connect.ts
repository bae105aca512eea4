/** Opens a connection to a cluster. */
import type { Endpoint } from '@synod/client/endpoint.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import {
  type ConnectionSettings,
  type ConnectOptions,
  checkPrefix,
  settingsOf,
  TIMEOUT_MS,
  tlsOf,
} from './connect-options.ts';
import { type ConnectionEvent, firstAnswer, keepTesting } from './connection-events.ts';
import { notify } from './listeners.ts';
import { Requests } from './requests.ts';
import { Synod } from './synod.ts';

const KEEPALIVE_MS = 10_000;
/** The options' names in error messages. */
const NAMES = { endpoints: '`endpoints`', cacert: '`tls.ca`', cert: '`tls.cert`', key: '`tls.key`' } as const;

/**
 * Connects to a cluster. Takes one endpoint, a list of endpoints, or options. Without endpoints, it uses the credentials file that is
 * loaded into the environment, or else a member on this machine.
 * @throws SynodError if no member can be reached or the user cannot sign in
 * @example
 * const synod = await connect(['10.0.0.1:2379', '10.0.0.2:2379', '10.0.0.3:2379']);
 * await synod.put('greeting', 'hello');
 * console.log((await synod.get('greeting'))?.value);
 * await synod.close();
 */
export async function connect(
  ...given: [] | [endpoints: string | readonly string[]] | [options: ConnectOptions]
): Promise<Synod> {
  const { endpoints, ...settings } = settingsOf(given);
  return await connectTo(endpoints, settings);
}

/** @internal Also used for a member in the same process. */
export async function connectTo(
  endpoints: readonly Endpoint[],
  {
    user,
    timeoutMs = TIMEOUT_MS,
    signal,
    tls = tlsOf(),
    clock,
    prefix,
    waitMs = 0,
    onConnection,
  }: Partial<Omit<ConnectionSettings, 'endpoints'>>,
): Promise<Synod> {
  checkPrefix(prefix);
  const tell = (event: ConnectionEvent): void => notify(onConnection ? [onConnection] : [], event);
  const client = new EtcdClient({
    endpoints,
    dialTimeoutMs: timeoutMs,
    commandTimeoutMs: timeoutMs,
    keepaliveTimeMs: KEEPALIVE_MS,
    keepaliveTimeoutMs: timeoutMs,
    user,
    tls,
    clock,
    keyPrefix: prefix,
    awaitsLeaderItself: true,
    // Later, so that a listener that makes calls finds the client in a settled state.
    onChange: (kind, { text }) => queueMicrotask(() => tell({ kind, endpoint: text })),
    nameOf: (setting) => NAMES[setting],
  });
  const requests = new Requests(client);
  try {
    await firstAnswer(requests, { waitMs, tell, signal });
  } catch (error) {
    requests.close();
    throw error;
  }
  if (onConnection !== undefined) keepTesting(requests);
  return new Synod(requests);
}
