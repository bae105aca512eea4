/** One observer over all its lives and ids. It handles its events as the server does. The checkers of quorums do not see it. */
import {
  type ConsensusCore,
  createObserverCore,
  type MemberId,
  memberId,
  type ReplicaEvent,
} from '@synod/consensus';
import { type CoordinationMember, type CoordinationMemberParts, observerLife } from '@synod/coordination';
import { NO_WATCHER, type SimulatedCoreOptions } from '../checkers/protocol-under-test.ts';
import { WatchedCore } from '../checkers/watched-core.ts';
import { require } from '../model/rule-broken.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { SimulatedMember, type WorldParts } from './simulated-member.ts';

export interface ObservedCluster {
  readonly members: readonly SimulatedMember[];
  /** A forced new cluster replaces them. */
  readonly parts: WorldParts;
}

export class SimulatedObserver extends SimulatedMember {
  override readonly isObserver = true;
  /** From the next start on. See `ObserverFacts`. */
  keptMs = 3_600_000;
  /** From the next start on, it has no address. */
  isLeaf = false;
  readonly tally = { snapshots: 0, moves: 0, forgotten: 0, outdated: 0, newIds: 0 };
  private readonly cluster: ObservedCluster;
  private parentId: MemberId | undefined;

  constructor(place: number, seed: number, cluster: ObservedCluster) {
    super(place, idOf(place, 0), seed, cluster.parts);
    this.cluster = cluster;
  }

  /** The place of its parent. */
  get parent(): number | undefined {
    const id = this.core?.status().source?.parent;
    return id && this.around.network.placeOf(id);
  }

  /** If its data is lost or unreadable, it starts with an empty disk and a new id. */
  override start(): void {
    if (this.state === 'broken') {
      this.empty();
      this.around = this.cluster.parts;
      this.id = idOf(this.place, ++this.tally.newIds);
      this.around.network.join(this, this.place);
    }
    super.start();
  }

  /** Destroys its data, but keeps its id. */
  empty(): void {
    this.wipe();
    this.state = 'down';
    this.isDamaged = false;
  }

  /** Cuts the power and copies the disk. @returns a function that puts the copy back, unless the id has changed */
  copy(): () => void {
    this.end({ survival: 0 });
    const { id, isDamaged } = this;
    const putFilesBack = this.disk.copy();
    const backend = this.backend.copy();
    return () => {
      if (id !== this.id) return;
      this.empty();
      this.isDamaged = isDamaged;
      putFilesBack();
      this.backend = backend;
    };
  }

  protected override createCore(options: SimulatedCoreOptions): ConsensusCore {
    const { protocol, generation, shape } = this.around;
    const random = new SeededRandom(this.seed, `core of ${this.place}.${this.starts}`);
    return createObserverCore({
      ...options,
      protocolRecovered: options.recovered,
      random: () => random.next(),
      protocol: protocol.name,
      generation,
      tickMs: shape.tickMs,
      zone: this.zone,
      address: this.isLeaf ? '' : this.id,
      members: () => this.cluster.members.filter(({ state }) => state !== 'broken').map(({ id }) => id),
    });
  }

  protected override watched(core: ConsensusCore): ConsensusCore {
    return new WatchedCore(core, NO_WATCHER, (entries) => {
      const rule = this.around === this.cluster.parts ? 'O1' : 'O6';
      for (const entry of entries)
        require(this.around.commandLog.has(entry), rule, () =>
          `m${this.place} applies an entry at ${entry.index} that its cluster has not chosen there`);
    });
  }

  protected override createLife(parts: CoordinationMemberParts): CoordinationMember {
    const life = observerLife(new SeededRandom(this.seed, `life of ${this.place}.${this.starts}`).next());
    return super.createLife({
      ...parts,
      observing: { life, generation: this.around.generation, keptMs: this.keptMs },
      observe: (event) => {
        parts.observe(event);
        if (event.kind !== 'notEnrolled' || event.trouble === 'nameTaken') return;
        require(event.trouble === 'forgotten', 'O6', () =>
          `m${this.place} is displaced by its own earlier id`);
        this.tally.forgotten++;
        this.later(0, () => this.end(undefined));
      },
    });
  }

  protected override observe(event: ReplicaEvent): void {
    super.observe(event);
    if (event.kind === 'snapshotReceived' && event.ok) this.tally.snapshots++;
    else if (event.kind === 'parents') {
      if (event.parent !== undefined && event.parent !== this.parentId) this.tally.moves++;
      this.parentId = event.parent;
      this.around.network.dial(
        this.place,
        event.peers.map(({ id }) => id),
      );
      this.life?.roleChanged();
    } else if (event.kind === 'outdated') {
      // The network may replay the refusal that its former id got.
      require(this.around !== this.cluster.parts || this.tally.outdated > 0, 'O6', () =>
        `m${this.place} is outdated without a forced new cluster`);
      this.tally.outdated++;
      this.later(0, () => this.wipe());
    }
  }
}

function idOf(place: number, newIds: number): MemberId {
  return memberId(`0b${`${newIds}`.padStart(6, '0')}${`${place}`.padStart(8, '0')}`);
}
