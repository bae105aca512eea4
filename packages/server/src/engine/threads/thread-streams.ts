/** Lets another thread of a member open streams to its peers. Node cannot move a socket that has been used to another thread. */
import type { Socket } from 'node:net';
import type { MemberId } from '@synod/consensus';
import { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { TRANSPORT_TIMING } from '@synod/runtime/transport/limits.ts';
import { OutgoingStreams, type StreamRoute } from '@synod/runtime/transport/peer-streams.ts';

/** Calls `MemberStreams.routeTo` in the member's thread. */
type AskRoute = (peer: MemberId) => Promise<object | undefined>;

export class ThreadStreams extends OutgoingStreams {
  private readonly askRoute: AskRoute;

  constructor(peerTls: TlsConfig | undefined, askRoute: AskRoute) {
    super(peerTls && new SecureDialer(peerTls), TRANSPORT_TIMING.handshakeTimeoutMs);
    this.askRoute = askRoute;
  }

  async open(peer: MemberId, name: string): Promise<Socket> {
    return await this.openBy((await this.askRoute(peer)) as StreamRoute | undefined, peer, name);
  }
}
