/**
 * The connections made by peers: accepts them, finds the ones that frames can be sent on, and counts the traffic of all,
 * including closed ones.
 */
import type { Socket } from 'node:net';
import { assert, type LinkKind } from '@synod/consensus';
import { UnprovedSockets } from '@synod/network/sockets/connection-budget.ts';
import { ListeningPorts } from '@synod/network/tls/listening-ports.ts';
import { createSecureServer, type SecureServerOptions } from '@synod/network/tls/secure-server.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { ConnectionRefusal } from '../log/refusal-log.ts';
import { isOfObserver } from './handshake.ts';
import type { IncomingLink } from './incoming-link.ts';
import { strangersMax } from './limits.ts';

export interface LinkTraffic {
  readonly sent: number;
  readonly received: number;
}

const NO_TRAFFIC: LinkTraffic = { sent: 0, received: 0 };

export class IncomingLinks implements Iterable<IncomingLink> {
  private readonly links = new Set<IncomingLink>();
  /** Traffic of closed links, by peer. */
  private readonly past = new Map<string, LinkTraffic>();

  [Symbol.iterator](): Iterator<IncomingLink> {
    return this.links.values();
  }

  add(link: IncomingLink): void {
    this.links.add(link);
  }

  forget(link: IncomingLink): void {
    this.links.delete(link);
    if (link.hello === undefined || isOfObserver(link.hello)) return;
    const { from } = link.hello;
    this.past.set(from, sum(this.past.get(from) ?? NO_TRAFFIC, link));
  }

  /** The ids of the observers that have connected. */
  get observers(): string[] {
    return [...this.links].flatMap(({ hello }) =>
      hello?.kind === 'prompt' && isOfObserver(hello) ? hello.from : [],
    );
  }

  /**
   * Closes older connections of a peer that connects again. The peer has given them up, even if that is not noticeable
   * yet.
   */
  replaceOlder(link: IncomingLink): void {
    for (const other of this.links)
      if (other !== link && other.hello?.from === link.hello!.from && other.hello.kind === link.hello!.kind)
        other.destroy();
  }

  /** A link from this peer on which frames can be sent to it, or undefined. */
  openLinkFrom(peer: string, kind: LinkKind): IncomingLink | undefined {
    for (const link of this.links)
      if (link.openSinceMs !== undefined && link.hello!.from === peer && link.hello!.kind === kind)
        return link;
    return undefined;
  }

  trafficOf(peer: string): LinkTraffic {
    let traffic = this.past.get(peer) ?? NO_TRAFFIC;
    for (const link of this.links) if (link.hello?.from === peer) traffic = sum(traffic, link);
    return traffic;
  }
}

function sum({ sent, received }: LinkTraffic, { bytesSent, bytesReceived }: IncomingLink): LinkTraffic {
  return { sent: sent + bytesSent, received: received + bytesReceived };
}

interface PeerPortOptions extends Pick<SecureServerOptions, 'dns' | 'diversion'> {
  readonly tls: TlsConfig | undefined;
  readonly refused: (source: string, refusal: ConnectionRefusal) => void;
  /** The connection counts as a stranger's until `proved` is called. */
  readonly accept: (socket: Socket, proved: () => void) => void;
}

/** Ports for peers, with a limit on the connections of strangers. */
export function peerPorts({ tls, refused, accept, ...secure }: PeerPortOptions): ListeningPorts {
  const countMax = strangersMax();
  const strangers = new UnprovedSockets(countMax, (address) =>
    refused(address, {
      kind: 'tooManyStrangers',
      reason: `more than ${countMax} connections have not said whose they are, and this address has the most. Its oldest was closed. Let only members reach the peer port`,
    }),
  );
  return new ListeningPorts({
    admit: (socket) => strangers.admit(socket),
    // A held connection would stay a stranger, and might be dropped.
    holdsCrowds: false,
    onPlain: (socket) => accept(socket, () => strangers.release(socket)),
    secure: () => {
      assert(tls !== undefined, 'the configuration has a certificate if this member has a secure address');
      return createSecureServer({
        ...secure,
        config: tls,
        protocols: [],
        onSocket: (socket, _, raw) => accept(socket, () => strangers.release(raw)),
        onRefused: (address, { kind, reason }) =>
          refused(address, { kind, reason: `rejected connection on peer endpoint: ${reason}` }),
      });
    },
    onTrouble: (error) =>
      refused('listener', {
        kind: 'listener',
        reason: `a connection could not be accepted: ${error.message}`,
      }),
  });
}
