/**
 * The addresses of a member's peers, and whether they belong to the cluster. The replicated list of members decides. A member that
 * has just joined, or was down while others joined, has an old list. So it also accepts the members that it learned of when it
 * joined, and peers that connect and give their addresses.
 */
import { type FeedPeer, type MemberId, memberId as toMemberId } from '@synod/consensus';
import { type DirectoryFacts, replacementIn } from '@synod/coordination';
import type { SocketAddress } from '@synod/network/sockets/socket-address.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import type { ListedMember } from '../transport/cluster-question.ts';
import type { PeerStanding } from '../transport/handshake.ts';
import { decodeIntroduction } from '../transport/introduction.ts';
import { INTRODUCED_PEERS_MAX } from './limits.ts';

/** An observer's URLs as `FeedPeer.address`. */
export function feedAddressOf(urls: readonly string[]): string {
  return Buffer.from(urls.join('\n')).toString('latin1');
}

function urlsIn(address: string): readonly string[] {
  return decodeIntroduction(Buffer.from(address, 'latin1')).urls;
}

export class PeerBook {
  private readonly self: string;
  private readonly directory: DirectoryFacts;
  private readonly acquaintances: ReadonlyMap<string, ListedMember>;
  private readonly isLost: (id: string) => boolean;
  /** New addresses, which may not be in the list yet. */
  moved: readonly Pick<ListedMember, 'name' | 'peerUrls'>[];
  /** Peer URLs, by id, of peers that are in neither list. */
  private readonly introduced = new Map<string, readonly string[]>();

  /** Only at an observer, which connects to these instead of all members. */
  parents: readonly FeedPeer[] | undefined;
  /** At an observer: the members that one of them named while it was cut off. */
  told: readonly ListedMember[] = [];
  private readonly observerName: (id: string) => string | undefined;

  constructor(parts: {
    readonly observerName?: PeerBook['observerName'];
    readonly self: string;
    readonly directory: DirectoryFacts;
    readonly acquaintances: readonly ListedMember[];
    /** By a recovery, which may not be in the list yet. */
    readonly isLost?: (id: string) => boolean;
    readonly moved?: PeerBook['moved'];
  }) {
    this.isLost = parts.isLost ?? (() => false);
    this.moved = parts.moved ?? [];
    this.observerName = parts.observerName ?? (() => undefined);
    this.self = parts.self;
    this.directory = parts.directory;
    this.acquaintances = new Map(parts.acquaintances.map((member) => [member.id, member]));
  }

  /** The addresses of all peers that the consensus may need. */
  addresses(): Map<MemberId, readonly SocketAddress[]> {
    const members = this.members();
    const wanted = this.parents?.map(({ id, address }) => [id, members.get(id) ?? urlsIn(address)] as const);
    return new Map((wanted ?? [...members]).map(([id, urls]) => [toMemberId(id), urls.map(addressOf)]));
  }

  memberIds(): MemberId[] {
    return [...this.members().keys()].map(toMemberId);
  }

  memberUrls(): string[] {
    return [...this.members().values()].flat();
  }

  private members(): Map<string, readonly string[]> {
    const urls = new Map<string, readonly string[]>();
    for (const [id, peerUrls] of this.introduced) urls.set(id, peerUrls);
    for (const [id, { peerUrls }] of this.acquaintances) urls.set(id, peerUrls);
    for (const id of [...urls.keys()]) if (this.directory.standing(id) !== undefined) urls.delete(id);
    for (const { id, name, peerUrls } of [...this.directory.list(), ...this.directory.leaving()]) {
      const moved = this.moved.flatMap((member) => (member.name === name ? member.peerUrls : []));
      urls.set(id, [...new Set([...moved, ...peerUrls])]);
    }
    // An observer's list may be from before a member moved.
    for (const { id, peerUrls } of this.parents === undefined
      ? []
      : [...this.acquaintances.values(), ...this.told])
      if (this.directory.standing(id) !== 'gone')
        urls.set(id, [...new Set([...(urls.get(id) ?? []), ...peerUrls])]);
    for (const id of urls.keys()) if (id === this.self || this.isLost(id)) urls.delete(id);
    return urls;
  }

  standing(id: string): PeerStanding {
    const standing = this.directory.standing(id);
    if (standing === 'gone' || this.isLost(id)) return 'removed';
    if (standing !== undefined || this.acquaintances.has(id) || this.introduced.has(id)) return 'member';
    return this.introduced.size < INTRODUCED_PEERS_MAX ? 'member' : 'unknown';
  }

  /** A repair gave the peer another id. So its address refuses connections for this one, which is no fault. */
  isReplaced(id: string): boolean {
    const members = [...this.directory.list(), ...this.acquaintances.values()];
    return this.directory.standing(id) !== undefined && replacementIn(members, id) !== undefined;
  }

  /** Remembers the addresses that a peer gave. @returns true if they are new */
  introduce(id: string, urls: readonly string[]): boolean {
    const isKnown = this.directory.standing(id) !== undefined || this.acquaintances.has(id);
    if (isKnown || urls.length === 0 || this.introduced.get(id)?.join() === urls.join()) return false;
    if (this.introduced.size >= INTRODUCED_PEERS_MAX && !this.introduced.has(id)) return false;
    this.introduced.set(id, urls);
    return true;
  }

  /** For the log; undefined if the name is not known. */
  nameOf(id: string): string | undefined {
    return this.directory.member(id)?.name ?? this.acquaintances.get(id)?.name ?? this.observerName(id);
  }

  /** Name and addresses, for the log. */
  describe(id: string): string {
    const member = this.directory.member(id) ?? this.acquaintances.get(id);
    const urls = member?.peerUrls ?? this.introduced.get(id) ?? [];
    return `${member?.name || id} at ${urls.join()}`;
  }
}
