/**
 * Takes a member's directories and tries its addresses, before anything is written that says whose data the directories hold. So a
 * start that fails here leaves them as they were, and the next one may have other addresses.
 */
import { createServer, type Server } from 'node:net';
import { openPort } from '@synod/network/sockets/open-port.ts';
import type { SocketAddress } from '@synod/network/sockets/socket-address.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { cannotListen } from '@synod/runtime/start/cannot-listen.ts';
import { type TakenDirectories, takeDirectories } from '@synod/runtime/start/taken-directories.ts';
import type { MemberConfig } from '../host/member-config.ts';

type Places = Pick<
  MemberConfig,
  | 'dataDirectory'
  | 'journalDirectory'
  | 'listenPeerUrls'
  | 'listenClientUrls'
  | 'listenClientHttpUrls'
  | 'listenMetricsUrls'
  | 'listenExtraUrls'
>;

/** The addresses are free again when it resolves. @throws StartFailure (as a rejection) */
export async function takePlaces(places: Places): Promise<TakenDirectories> {
  const directories = takeDirectories(places);
  try {
    const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, listenExtraUrls = [] } = places;
    const clientUrls = [
      ...listenClientUrls,
      ...listenClientHttpUrls,
      ...listenMetricsUrls,
      ...listenExtraUrls,
    ];
    await tryAddresses(places.listenPeerUrls, clientUrls);
    return directories;
  } catch (error) {
    directories.release();
    throw error;
  }
}

/** @throws StartFailure (as a rejection) */
export async function tryAddresses(
  listenPeerUrls: readonly string[],
  clientUrls: readonly string[],
): Promise<void> {
  const servers: Server[] = [];
  try {
    // All are open at the same time, which finds an address that is in both lists.
    await listening('peers', listenPeerUrls, openAll(listenPeerUrls, servers));
    await listening('clients', clientUrls, openAll(clientUrls, servers));
  } finally {
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }
}

async function openAll(urls: readonly string[], servers: Server[]): Promise<void> {
  const addresses = new Map<string, SocketAddress>();
  // One port may serve both plaintext and TLS.
  for (const url of urls) addresses.set(url.slice(url.indexOf(':')), addressOf(url));
  for (const address of addresses.values()) {
    const server = createServer((socket) => socket.destroy());
    await openPort(server, address);
    servers.push(server);
  }
}

/** Waits for listeners. @throws StartFailure that names the addresses, or CertificateFailure (as a rejection) */
export async function listening(
  whom: string,
  urls: readonly string[],
  attempt: Promise<void>,
): Promise<void> {
  await attempt.catch((error) => cannotListen(whom, urls, error));
}
