/** What one start of an observer does beyond a member's: it links to the parents that its core wants, and finds out why it is cut off. */
import { randomInt } from 'node:crypto';
import type { ObserverNews } from '@synod/consensus';
import { type MemberEvent, type Observing, observerLife, SHIPPED_MODULES } from '@synod/coordination';
import { Superseded } from '@synod/runtime/start/damage.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { askAll } from '@synod/runtime/start/join-cluster.ts';
import { JOIN_PACES } from '@synod/runtime/start/limits.ts';
import type { PeerBook } from '@synod/runtime/start/peer-book.ts';
import type { ClusterFacts } from '@synod/runtime/transport/cluster-question.ts';
import type { Host } from '../host/host.ts';
import type { ObserverStart } from './observer-identity.ts';

const KEPT_MS = 24 * 3_600_000;
const TRANSIENT_KEPT_MS = 5 * 60_000;
/** How often it checks itself, and how often it asks the members while it is cut off. */
const CHECK_MS = 5_000;
const RANDOM_RANGE = 2 ** 47;

export interface ObserverLifeParts extends ObserverStart {
  readonly identity: MemberIdentity;
  readonly peers: PeerBook;
  readonly peersChanged: () => void;
  /** Starts the observer again. With a reason, it gives up its id and its data first. */
  readonly restart: (reason?: Superseded) => void;
  readonly failed: (reason: string) => void;
}

export class ObserverLife implements Observing {
  readonly life = observerLife(randomInt(RANDOM_RANGE) / RANDOM_RANGE);
  readonly generation: number;
  readonly keptMs: number;
  /** Called while it is cut off, if it has the data of an earlier start to serve. */
  serveStale: () => void = () => {};
  private readonly parts: ObserverLifeParts;
  private parent: string | undefined;
  private worstFinding = '';
  private checkAtMs = performance.now() + CHECK_MS;
  private nameTakenSinceMs: number | undefined;

  constructor(parts: ObserverLifeParts) {
    this.parts = parts;
    this.generation = parts.identity.observes!.generation;
    this.keptMs = parts.config.observe!.isTransient ? TRANSIENT_KEPT_MS : KEPT_MS;
    parts.peers.parents = [];
  }

  trouble(): string {
    return this.worstFinding;
  }

  hear(news: ObserverNews): void {
    const { peers, peersChanged, restart, log } = this.parts;
    if (news.kind === 'outdated') {
      restart(new Superseded('the cluster was recovered or founded anew, so its log may differ'));
      return;
    }
    peers.parents = news.peers;
    peersChanged();
    if (news.parent !== this.parent && news.parent !== undefined)
      log.info('has a new parent', { parent: peers.nameOf(news.parent) ?? news.parent });
    this.parent = news.parent;
  }

  /** @returns false if the event means the same as at a member */
  takes(event: MemberEvent): boolean {
    const { config, log, peers, restart, failed, paces = JOIN_PACES } = this.parts;
    if (event.kind === 'leaderless')
      log.warn(
        `no leader for ${Math.round(event.leaderlessMs / 1_000)} s; unless it is fetching a snapshot, check the network to the members, and run synod health at one of them`,
        { members: peers.memberIds().map((id) => peers.describe(id)) },
      );
    else if (event.kind === 'corruption' && event.event.kind === 'differsFromParent' && event.event.isBlamed)
      restart(new Superseded("its keys differ from the cluster's"));
    else if (event.kind !== 'notEnrolled') return false;
    else if (event.trouble === 'forgotten') {
      log.warn('the cluster has forgotten this observer, which now enrols again');
      restart();
    } else if (event.trouble === 'displaced')
      failed(`another observer has taken the name ${config.name}. Give each its own --name.`);
    else if (this.nameTakenSinceMs === undefined) {
      log.warn(`the name ${config.name} is in use: waiting to see whether its holder still runs`);
      this.nameTakenSinceMs = performance.now();
    } else if (performance.now() - this.nameTakenSinceMs > paces.silenceMaxMs)
      failed(`a member or a running observer has the name ${config.name}. Give this one another --name.`);
    return true;
  }

  tick(host: Host): void {
    if (performance.now() < this.checkAtMs) return;
    this.checkAtMs = Number.POSITIVE_INFINITY;
    void this.check(host)
      .catch(({ message }: Error) => host.log.warn(`could not ask the members: ${message}`))
      .then(() => {
        this.checkAtMs = performance.now() + CHECK_MS * (1 + Math.random());
      });
  }

  private async check(host: Host): Promise<void> {
    if (!host.service.hasLeader) await this.askMembers(host);
    const findings = await (await import('../services/health/own-findings.ts')).ownFindings(host);
    const worst = findings.find(({ severity }) => severity === 'failure') ?? findings[0];
    this.worstFinding = worst === undefined ? '' : JSON.stringify(worst);
  }

  /** All members that it knows may have been replaced, and `--observe` may lead to a restored cluster. */
  private async askMembers({ observers, service }: Host): Promise<void> {
    const { config, identity, peers, peersChanged, restart, failed, paces = JOIN_PACES } = this.parts;
    const isOwn = ({ clusterId }: ClusterFacts): boolean => clusterId === identity.clusterId;
    const ask = async (at: readonly string[]) => (await askAll(at, config.peerTls, paces.answerMs)).told;
    const { urls } = config.observe!;
    const [given, known] = await Promise.all([
      ask(urls),
      ask(peers.memberUrls().filter((url) => !urls.includes(url))),
    ]);
    const own = [...given, ...known].find(isOwn);
    const other = given.find(({ generation }) => generation !== undefined);
    if (own === undefined && other !== undefined)
      return restart(new Superseded(`--observe now leads to the cluster ${other.clusterId}`));
    if ((own?.clusterVersion ?? 0) > SHIPPED_MODULES.version)
      return failed(
        'the cluster was upgraded while this observer was away. Install the release of the members.',
      );
    if (own !== undefined) {
      peers.told = own.members;
      peersChanged();
    }
    // An application that embeds an observer is promised current data at its start.
    if (!service.hasLeader && !config.observe!.isTransient && observers.roster.observer(identity.memberId))
      this.serveStale();
  }
}
