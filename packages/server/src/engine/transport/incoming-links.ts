/**
 * The connections made by peers: finds the ones that frames can be sent on, and counts the traffic of all, including
 * closed ones.
 */
import type { LinkKind } from '@synod/consensus';
import { isOfObserver } from './handshake.ts';
import type { IncomingLink } from './incoming-link.ts';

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
