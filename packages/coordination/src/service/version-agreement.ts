/**
 * Raises the cluster version once every member understands a later one, and has ended its trial (S9). Sends no entries to members
 * that do not understand the current version, because they would misread them. Members of the first release do not answer the
 * question and count as version 1.
 */
import {
  allMembers,
  ByteReader,
  ByteWriter,
  type GroupNumber,
  joined,
  type Lane,
  type MemberId,
  type ReplicaApi,
  type RoundTrip,
  sendInPieces,
  type Transport,
} from '@synod/consensus';
import type { Machine } from '../machine/machine-api.ts';
import { FIRST_TRIAL_VERSION, FIRST_VERSION, type RaiseVersionCommand } from '../versions/versions-module.ts';
import { type CallOutcome, METHOD, type PeerCalls } from './peer-calls.ts';

export interface VersionAgreementParts {
  readonly self: MemberId;
  readonly machine: Pick<Machine, 'clusterVersion' | 'modules'>;
  readonly replica: Pick<ReplicaApi, 'status'>;
  readonly calls: Pick<PeerCalls, 'call' | 'serve'>;
  /** Whether there is a link to a peer. */
  readonly reaches: (peer: MemberId) => boolean;
  /** At the leader: the latest version that all present observers understand (O8), or in another group that of group 0. */
  readonly versionMax?: () => number | undefined;
  /** Whether this member keeps the way back to the last release open. */
  readonly isInTrial: () => boolean;
  /** The time between two rounds of questions. */
  readonly roundTicks: number;
  readonly submit: (command: RaiseVersionCommand, done: () => void) => void;
  /** A peer has said that it understands the cluster version. */
  readonly admitted: (peer: MemberId) => void;
  /** A peer gets no entries until it is upgraded. */
  readonly tooOld: (peer: MemberId, clusterVersion: number) => void;
  /** A peer does not say which release it runs. The first one does not know the question, but the peer may also hang. */
  readonly releaseUnknown: (peer: MemberId) => void;
}

interface PeerVersions {
  /** The latest cluster version that the peer understands. */
  readonly understood: number;
  /** The latest one that the cluster may take without an operator. It is lower during the peer's trial. */
  readonly accepted: number;
}

const SILENCES_OF_AN_OLD_RELEASE = 10;
/** Longer than any round trip at which a cluster can work. */
const ANSWER_ROUNDS_MAX = 20;

export class VersionAgreement {
  private readonly parts: VersionAgreementParts;
  /** What each peer reported. Forgotten when its link breaks, because it may come back with another release. */
  private readonly versions = new Map<MemberId, PeerVersions>();
  /** The tick of the last question to each peer, until one is answered. */
  private readonly askedAt = new Map<MemberId, number>();
  /** Consecutive questions that a connected peer has not answered. */
  private readonly silences = new Map<MemberId, number>();
  private ticks = 0;
  private ticksToRound = 0;
  private raising = false;
  private isLeading = false;

  constructor(parts: VersionAgreementParts) {
    this.parts = parts;
    serveVersion(parts.calls, () => this.own);
  }

  /** Whether a peer may get entries and snapshots. Asks the peer for its version if that is not known. */
  admits(peer: MemberId): boolean {
    const { clusterVersion } = this.parts.machine;
    if (clusterVersion === FIRST_VERSION) return true;
    const version = this.versions.get(peer)?.understood;
    // An observer sends its parent no entries, and a withheld proposal would wait for an election timeout.
    if (version === undefined && this.parts.replica.status().source?.parent === peer) return true;
    if (version === undefined && this.parts.reaches(peer)) this.ask(peer);
    return version !== undefined && version >= clusterVersion;
  }

  linkBroke(peer: MemberId): void {
    this.versions.delete(peer);
    this.askedAt.delete(peer);
    this.silences.delete(peer);
  }

  tick(): void {
    const { machine, replica, roundTicks, self } = this.parts;
    const { role, membership } = replica.status();
    this.ticks++;
    const beginsToLead = role === 'leader' && !this.isLeading;
    this.isLeading = role === 'leader';
    const isRound = --this.ticksToRound <= 0 || beginsToLead;
    if (isRound) this.ticksToRound = roundTicks;
    const peers = allMembers(membership).filter((member) => member !== self);
    // Also before the first raise. Otherwise a follower could send nothing right after it, not even a request for votes.
    if (machine.modules.version > FIRST_VERSION) this.meet(peers, isRound);
    if (!isRound || role !== 'leader' || machine.modules.version === machine.clusterVersion) return;
    for (const peer of peers) this.ask(peer);
    this.raiseToLowest('accepted');
  }

  /** At the leader: ends the trial now. Does nothing while a member is down or runs an earlier release. */
  finishTrial(): void {
    if (this.isLeading) this.raiseToLowest('understood');
  }

  private get own(): PeerVersions {
    const { machine, isInTrial } = this.parts;
    const understood = machine.modules.version;
    const held = Math.max(FIRST_TRIAL_VERSION - 1, machine.clusterVersion);
    return { understood, accepted: isInTrial() ? Math.min(understood, held) : understood };
  }

  /**
   * Asks a peer as soon as there is a link, so that an election or the first entries need not wait for the answer. One with too low a
   * version is asked again in each round, because it may have been upgraded.
   */
  private meet(peers: readonly MemberId[], isRound: boolean): void {
    const { machine, reaches } = this.parts;
    for (const peer of peers) {
      const version = this.versions.get(peer)?.understood;
      const mustAsk = version === undefined || (isRound && version < machine.clusterVersion);
      if (mustAsk && reaches(peer)) this.ask(peer);
    }
  }

  private raiseToLowest(kind: keyof PeerVersions): void {
    const { machine, replica, self, versionMax } = this.parts;
    const version = Math.min(
      this.own[kind],
      versionMax?.() ?? Number.POSITIVE_INFINITY,
      ...allMembers(replica.status().membership)
        .filter((member) => member !== self)
        .map((peer) => this.versions.get(peer)?.[kind] ?? FIRST_VERSION),
    );
    if (this.raising || version <= machine.clusterVersion) return;
    this.raising = true;
    this.parts.submit({ module: 'versions', kind: 'raise', version }, () => {
      this.raising = false;
    });
  }

  private ask(peer: MemberId): void {
    const { calls, roundTicks } = this.parts;
    const askedAt = this.askedAt.get(peer);
    if (askedAt !== undefined) {
      // Asked again soon, because the peer gets nothing before it has answered.
      if (this.ticks - askedAt < roundTicks / 2) return;
      this.heardNothing(peer);
    }
    this.askedAt.set(peer, this.ticks);
    const done = (outcome: CallOutcome): void => {
      if (outcome.kind === 'answered') this.heard(peer, versionsIn(outcome.payload));
    };
    // W3: the answer to an earlier question still counts. A link that breaks ends all questions.
    calls.call(peer, METHOD.stateVersion, new Uint8Array(0), done, ANSWER_ROUNDS_MAX * roundTicks);
  }

  private heard(peer: MemberId, versions: PeerVersions): void {
    const { clusterVersion } = this.parts.machine;
    const isNews = this.versions.get(peer)?.understood !== versions.understood;
    this.askedAt.delete(peer);
    this.silences.delete(peer);
    // The cluster can use what is new as soon as the last member has said that it knows it.
    if (isNews) this.ticksToRound = 0;
    this.versions.set(peer, versions);
    if (versions.understood >= clusterVersion) this.parts.admitted(peer);
    else if (isNews) this.parts.tooOld(peer, clusterVersion);
  }

  /** A single answer may be lost. A peer that never answers runs the first release, which does not know the question. */
  private heardNothing(peer: MemberId): void {
    const { clusterVersion } = this.parts.machine;
    const silences = (this.silences.get(peer) ?? 0) + 1;
    this.silences.set(peer, silences);
    if (silences === SILENCES_OF_AN_OLD_RELEASE && clusterVersion > FIRST_VERSION)
      this.parts.releaseUnknown(peer);
  }
}

/** Releases before 0.12 read and write only the first number. */
export function serveVersion(calls: Pick<PeerCalls, 'serve'>, versions: () => PeerVersions): void {
  calls.serve(METHOD.stateVersion, (_question, answer) => {
    const { understood, accepted } = versions();
    const writer = new ByteWriter(4);
    writer.varint(understood);
    if (accepted < understood) writer.varint(accepted);
    answer(writer.finish());
  });
}

function versionsIn(answer: Uint8Array): PeerVersions {
  const reader = new ByteReader(answer);
  const understood = reader.varint();
  return { understood, accepted: reader.remaining > 0 ? reader.varint() : understood };
}

/**
 * A transport that sends entries and snapshots only to peers that understand them. The replica needs it before the
 * agreement exists, so the agreement is connected later. Until then everything is sent, so that a member without a state
 * can vote and ask for one.
 */
export class AgreedTransport implements Transport {
  private readonly inner: Transport;
  private agreement: Pick<VersionAgreement, 'admits'> | undefined = undefined;
  /** Messages that were not sent, by peer. A lost peer's version is unknown, so its messages end here. */
  readonly withheld = new Map<string, number>();
  /** By peer, the newest urgent one of them. A lost request for a vote would cost a whole election timeout. */
  private readonly held = new Map<MemberId, Parameters<Transport['send']>>();

  constructor(inner: Transport) {
    this.inner = inner;
  }

  connect(agreement: Pick<VersionAgreement, 'admits'>): void {
    this.agreement = agreement;
  }

  send(...[to, lane, bytes, group, isUrgent]: Parameters<Transport['send']>): void {
    if (lane === 'call' || lane === 'feed' || this.agreement === undefined || this.agreement.admits(to))
      this.inner.send(to, lane, bytes, group, isUrgent);
    else {
      this.withheld.set(to, (this.withheld.get(to) ?? 0) + 1);
      if (isUrgent === true) this.held.set(to, [to, lane, bytes, group, isUrgent]);
    }
  }

  sendPieces(to: MemberId, lane: Lane, pieces: readonly Uint8Array[], group?: GroupNumber): void {
    if (this.agreement?.admits(to)) sendInPieces(this.inner, to, lane, pieces, group);
    else this.send(to, lane, joined(pieces), group);
  }

  /** Sends the urgent message that waited for this peer's version. */
  release(peer: MemberId): void {
    const message = this.held.get(peer);
    this.held.delete(peer);
    if (message !== undefined) this.send(...message);
  }

  queuedBytes(...[to, lane, group]: Parameters<Transport['queuedBytes']>): number {
    return this.inner.queuedBytes(to, lane, group);
  }

  roundTrip(peer: MemberId): RoundTrip | undefined {
    return this.inner.roundTrip?.(peer);
  }

  isBacklogged(peer: MemberId, group?: GroupNumber, lane?: Lane): boolean {
    return this.inner.isBacklogged?.(peer, group, lane) ?? false;
  }

  arrivedBytes(peer: MemberId, group?: GroupNumber): number {
    return this.inner.arrivedBytes?.(peer, group) ?? 0;
  }
}
