/** A member's connections to its peers, and what their refusals mean for it. */
import { isDeepStrictEqual } from 'node:util';
import { allMembers, memberId as toMemberId } from '@synod/consensus';
import { THRIFTY_INTERVAL_MS } from '@synod/consensus/replica/limits.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { RefusingPeers } from '@synod/runtime/embedding/refusing-peers.ts';
import type { ConnectionRefusal } from '@synod/runtime/log/refusal-log.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { PeerBook } from '@synod/runtime/start/peer-book.ts';
import { keepIdentity } from '@synod/runtime/start/settle-identity.ts';
import { findLostEnd } from '@synod/runtime/storage/journal-end.ts';
import type { ClusterFacts } from '@synod/runtime/transport/cluster-question.ts';
import { PeerTransport } from '@synod/runtime/transport/peer-transport.ts';
import { segmentBytesIn } from '@synod/runtime/volume/log-sizes.ts';
import { SAVE_PAUSE_MS } from './machine/limits.ts';
import type { MachineHome } from './machine-home.ts';
import type { MachineMember, MachineMemberEvent } from './machine-member.ts';
import { MemberMoves } from './member-moves.ts';
import type { ReplicationFailure } from './replication-status.ts';
import { type ClusterIds, clusterIdsOf } from './survivor.ts';

export interface MemberNetworkParts {
  readonly home: MachineHome;
  readonly identity: MemberIdentity;
  readonly observe: (event: MachineMemberEvent) => void;
  readonly lostPeer: () => void;
  /** Called at every refused attempt to connect. */
  readonly shutOut: (failure: ReplicationFailure) => void;
}

export class MemberNetwork {
  readonly ids: ClusterIds;
  readonly transport: PeerTransport;
  readonly member: MachineMember;
  readonly peers: PeerBook;
  readonly moves: MemberMoves;
  private readonly parts: MemberNetworkParts;
  /** The peers that were reported to need TLS. */
  private readonly needingTls = new Set<string>();
  private readonly refusing: RefusingPeers;

  constructor(parts: MemberNetworkParts) {
    const { home, identity, observe, shutOut } = parts;
    this.parts = parts;
    this.ids = clusterIdsOf(home, identity);
    this.transport = this.makeTransport();
    this.member = home.member(identity, {
      transport: this.transport,
      peers: () => this.transport.traffic(),
      replicaOptions: {
        thriftyTimer: (job) => setTimeout(job, THRIFTY_INTERVAL_MS),
        segmentBytesNow: () => segmentBytesIn(home.config.dataDirectory),
        trimming: { persistPauseMs: SAVE_PAUSE_MS },
        check: (found) => findLostEnd(home.disk, found),
      },
      observe: (event) => {
        if (event.kind === 'listChanged') this.connect();
        observe(event);
      },
    });
    const { directory } = this.member.state;
    this.peers = new PeerBook({ self: this.member.id, directory, acquaintances: identity.acquaintances });
    this.moves = new MemberMoves({
      config: home.config,
      clusterId: this.ids.clusterId,
      member: this.member,
      founders: identity.founders,
      changed: () => this.connect(),
    });
    this.refusing = new RefusingPeers(
      () => this.peers.addresses().size + 1,
      (reason) =>
        shutOut({
          kind: 'refused',
          reason: `${reason}. If this member has the data of another cluster or backup, ${home.howToEmpty}. Give every member the same \`peers\`.`,
        }),
    );
  }

  /** After a rejection, nothing is left to close. */
  async open(): Promise<void> {
    const { home, identity } = this.parts;
    try {
      await this.member.open();
      keepIdentity(home.config.dataDirectory, identity);
      const isFounder = identity.founders.some(({ id }) => id === identity.memberId);
      if (!isFounder || this.member.replica!.status().lastIndex > 0) await this.moves.refuseCopy();
    } catch (error) {
      await this.close();
      throw error;
    }
    this.transport.start(this.member.replica!.status().life);
    this.connect();
  }

  async close(): Promise<void> {
    // The peers learn at once that this member is gone, however long its machine takes.
    const closed = this.transport.close();
    await this.member.close().finally(() => closed);
  }

  private connect(): void {
    const { tenant, peerTls, listenUrl } = this.parts.home.config;
    const own = addressOf(listenUrl);
    this.moves.keepList();
    this.peers.moved = this.moves.found;
    const peers = this.peers.addresses();
    for (const [id, addresses] of peers) {
      const usable = addresses.filter(({ isSecure }) => !isSecure || peerTls !== undefined);
      if (usable.length === 0 && addresses.length > 0) this.reportNeedOfTls(id);
      // A former member may be listed at this member's own address.
      const others = usable.filter((address) => !isDeepStrictEqual(address, own));
      peers.set(
        id,
        others.map((address) => ({ ...address, tenant })),
      );
    }
    this.transport.setPeers(peers);
  }

  /** The member goes on, because that peer can still dial it. */
  private reportNeedOfTls(peer: string): void {
    if (this.needingTls.has(peer)) return;
    this.needingTls.add(peer);
    this.parts.home.config.log.error(
      `This member has no certificate, so it cannot dial ${this.peers.describe(peer)}. Open it again with \`tls\`. All members need \`tls\` while any address has https://.`,
    );
  }

  private makeTransport(): PeerTransport {
    const { home, identity, shutOut, lostPeer } = this.parts;
    const { peerTls, advertisePeerUrls, log } = home.config;
    const named = (peer: string) => ({ peer: this.peers.nameOf(peer) || peer });
    const rejoin = (): string =>
      `${home.howToEmpty}, add it with \`addMember\`, and open it with \`joins: true\`.`;
    return new PeerTransport({
      ...(peerTls === undefined ? {} : { tls: peerTls }),
      ...this.ids,
      id: toMemberId(identity.memberId),
      peers: new Map(),
      ownUrls: advertisePeerUrls,
      standing: (peer) => this.peers.standing(peer),
      onIntroduced: (peer, urls) => {
        if (this.peers.introduce(peer, urls)) this.connect();
      },
      clusterFacts: () => this.clusterFacts(),
      onReceive: (from, lane, bytes) => {
        // A peer may rely on data that this member lost with an earlier disk. So it is ignored until it has accepted this life.
        if (this.transport.isWelcomeAt(from)) this.member.receive(from, lane, bytes);
      },
      onUnreachable: (peer) => this.member.replica?.peerUnreachable(peer),
      takesPeers: () => this.member.replica !== undefined,
      knownLife: (peer) => this.member.knownLife(peer),
      onDisowned: (reason) =>
        shutOut({
          kind: 'outdated',
          reason: `${reason}. Remove it with \`removeMember\` at another member, ${rejoin()}`,
        }),
      onRemoved: () =>
        shutOut({
          kind: 'removed',
          reason: `this member was removed from the cluster. To let it in again: ${rejoin()}`,
        }),
      onRefused: (peer, refusal) => this.refusedBy(peer, refusal),
      observer: {
        connected: (peer) => log.info('connected to a peer', named(peer)),
        // It is no warning, because every restart of a peer causes it.
        disconnected: (peer) => {
          log.info('lost the connection to a peer', named(peer));
          lostPeer();
        },
        refused: (peer, reason) => log.warn(reason, named(peer)),
        roundTrip: () => undefined,
        malformed: () => undefined,
      },
    });
  }

  /** Until it has replayed the log, a member also dials former members and former addresses. Whatever listens there now does not count. */
  private refusedBy(peer: string, refusal: ConnectionRefusal): void {
    const { leader, membership, lastIndex } = this.member.replica!.status();
    const { founders, acquaintances } = this.parts.identity;
    const hasLeft = founders.some(({ id }) => id === peer) && !acquaintances.some(({ id }) => id === peer);
    const hasMoved =
      this.moves.found.some(({ name }) => name === this.peers.nameOf(peer)) ||
      (refusal.kind === 'wrongMember' && lastIndex > 0);
    if (leader === undefined && !hasLeft && !hasMoved && allMembers(membership).includes(toMemberId(peer)))
      this.refusing.refused(this.peers.nameOf(peer) || peer, refusal);
  }

  /** For members that join. */
  private clusterFacts(): ClusterFacts {
    const { home, identity } = this.parts;
    return {
      clusterId: this.ids.clusterId,
      protocol: home.config.protocol,
      founders: identity.founders,
      members: this.member.state.directory.list().map(({ id, name, peerUrls }) => ({ id, name, peerUrls })),
    };
  }
}
