/** One world of the simulator, and what the pages show of it. Watching a world does not change its trace hash. */
import type { ConsensusCore, ConsensusRole, ProtocolName, ReplicaEvent } from '@synod/consensus';
import { describeFailure, type SeedFailure } from '@synod/simulator/run/run-seed.ts';
import { World, type WorldOptions } from '@synod/simulator/run/world.ts';
import { cellAt, type LogCell, PROTOCOL_WORDS, roundOfEpoch, timerShare } from './core-view.ts';
import { MessageFlights } from './flights.ts';
import { NOTICES_MAX } from './limits.ts';

export interface ShownMember {
  readonly place: number;
  readonly condition: 'up' | 'paused' | 'down';
  /** This and the following are the last values of a member that is down. */
  readonly role: ConsensusRole;
  readonly hasLeader: boolean;
  /** The place of an observer's parent. */
  readonly parent: number | undefined;
  readonly round: number;
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly trimmedIndex: number;
  readonly timerShare: number;
  readonly clockPercent: number;
}

export interface ClusterNotice {
  readonly number: number;
  readonly atMs: number;
  readonly tone: 'plain' | 'good' | 'bad';
  readonly text: string;
}

export type LinkCondition = 'working' | 'slow' | 'cut';

/** What the ring and the table of logs draw. */
export interface DrawnCluster {
  readonly words: (typeof PROTOCOL_WORDS)[ProtocolName];
  readonly members: readonly ShownMember[];
  cell(place: number, index: number): LogCell | undefined;
  link(from: number, to: number): LinkCondition;
  /** The member's state machine in a few words. */
  stateOf(place: number): string;
}

export abstract class ShownCluster implements DrawnCluster {
  readonly world: World;
  readonly protocol: ProtocolName;
  readonly hasPlantedBug: boolean;
  readonly flights = new MessageFlights();
  /** Newest first. */
  readonly notices: ClusterNotice[] = [];
  /** The first broken rule. It stops the world. */
  failure: SeedFailure | undefined;
  /** By place, the core of the newest life, even if that has ended. */
  private readonly cores: ConsensusCore[] = [];
  /** By place, the role that was last reported. */
  private readonly roles: string[] = [];

  constructor(options: WorldOptions) {
    this.protocol = options.protocol.name;
    this.hasPlantedBug = options.mutant !== undefined;
    this.world = new World({
      ...options,
      onlooker: {
        began: (place, core) => this.memberBegan(place, core),
        reported: (place, event) => this.memberReported(place, event),
        ended: (place) => this.note(`m${place} is down`, 'bad'),
      },
    });
    this.world.network.tap = (packet) => {
      const reader = this.world.servers[packet.to]!.isObserver ? packet.to : packet.from;
      this.flights.add(packet, this.cores[reader]!.codec, this.nowMs);
    };
  }

  get words(): DrawnCluster['words'] {
    return PROTOCOL_WORDS[this.protocol];
  }

  get nowMs(): number {
    return this.world.queue.nowMs;
  }

  get isOver(): boolean {
    return this.failure !== undefined;
  }

  advanceTo(untilMs: number): void {
    if (this.isOver) return;
    try {
      this.runUntil(untilMs);
    } catch (error) {
      this.failure = describeFailure(error);
      this.note(`Rule ${this.failure.rule} is broken`, 'bad');
    }
  }

  get members(): ShownMember[] {
    return this.world.servers.map(({ place }) => this.member(place));
  }

  /** Of the members that believe they lead, the one with the newest epoch. */
  get leader(): ShownMember | undefined {
    const leader = this.world.leader();
    return leader && this.member(leader.place);
  }

  member(place: number): ShownMember {
    const { state, isPaused, isObserver, clock } = this.world.servers[place]!;
    const core = this.cores[place];
    const {
      role = isObserver ? 'observer' : 'follower',
      leader,
      source,
      epoch = 0,
      commitIndex = 0,
      lastIndex = 0,
      trimmedIndex = 0,
    } = core?.status() ?? {};
    const running = isPaused ? 'paused' : 'up';
    return {
      place,
      condition: state === 'up' || state === 'opening' ? running : 'down',
      role,
      hasLeader: leader !== undefined,
      parent: source?.parent && this.world.network.placeOf(source.parent),
      round: roundOfEpoch(this.protocol, epoch),
      commitIndex,
      lastIndex,
      trimmedIndex,
      timerShare: core === undefined ? 0 : timerShare(core),
      clockPercent: Math.round(100 / clock.trueSpanMs(1)),
    };
  }

  cell(place: number, index: number): LogCell | undefined {
    const core = this.cores[place];
    return core && cellAt(core, index);
  }

  link(from: number, to: number): LinkCondition {
    const { network } = this.world;
    if (network.isCut(from, to)) return 'cut';
    return network.lagMs(from, to) > 0 ? 'slow' : 'working';
  }

  abstract stateOf(place: number): string;

  /** @throws RuleBroken */
  protected abstract runUntil(untilMs: number): void;

  protected note(text: string, tone: ClusterNotice['tone'] = 'plain'): void {
    const number = (this.notices[0]?.number ?? 0) + 1;
    this.notices.unshift({ number, atMs: this.nowMs, tone, text });
    if (this.notices.length > NOTICES_MAX) this.notices.pop();
  }

  private memberBegan(place: number, core: ConsensusCore): void {
    if (this.cores[place] !== undefined) this.note(`m${place} restarts from its disk`);
    this.cores[place] = core;
    this.roles[place] = 'follower';
  }

  private memberReported(place: number, event: ReplicaEvent): void {
    if (event.kind === 'snapshotReceived' && event.ok) this.note(`m${place} receives a snapshot`);
    if (event.kind !== 'roleChanged') return;
    const epoch = `${this.words.epoch} ${roundOfEpoch(this.protocol, event.epoch)}`;
    if (event.role === 'leader') this.note(`m${place} leads in ${epoch}`, 'good');
    else if (event.role === 'candidate') this.note(`m${place} campaigns for ${epoch}`);
    else if (event.role === 'preCandidate') this.note(`m${place} asks for pre-votes`);
    else if (event.role === 'observer' && event.leader === undefined)
      this.note(`m${place} reports no leader`, 'bad');
    else if (this.roles[place] === 'leader') this.note(`m${place} steps down`);
    this.roles[place] = event.role;
  }
}
