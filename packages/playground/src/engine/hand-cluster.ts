/** A cluster that has only the faults and requests of a script. The protocol's checkers watch it as in any other world. */
import { TRIMMING_DEFAULTS, unreachable } from '@synod/consensus';
import { ALL_AFTER, key, rangeQuery } from '@synod/coordination';
import { CALM_NETWORK } from '@synod/simulator/world/network.ts';
import { bothWays, type HandAction, type HandScript } from './action.ts';
import { HandClient } from './hand-client.ts';
import { FAR_LINK_MS, SANDBOX_CHILDREN_MAX, SLOW_LINK_MS } from './limits.ts';
import type { LineupSide } from './lineups.ts';
import { ShownCluster } from './shown-cluster.ts';
import { describePair } from './text-bytes.ts';

/** As between distant regions, so that the eye can follow both a message and an election timeout. */
const NETWORK = { ...CALM_NETWORK, delayMinMs: 25, delayMaxMs: 40 };
const SIZES = { trimming: TRIMMING_DEFAULTS, hasTightLimits: false };
const ALL_KEYS = rangeQuery({ from: key('\0'), to: ALL_AFTER });

export class HandCluster extends ShownCluster {
  readonly client = new HandClient(this.world);
  private readonly script: HandScript;
  /** Actions of the script that were carried out. The script may change after them. */
  private actionsDone = 0;

  constructor(side: LineupSide, script: HandScript) {
    const { seed, members, observers } = script;
    super({
      ...side,
      seed,
      members,
      observers,
      childrenMax: SANDBOX_CHILDREN_MAX,
      timing: 'partial',
      faults: [],
      clients: 0,
      sizes: SIZES,
      isSupervised: false,
    });
    this.script = script;
    this.world.network.conditions = NETWORK;
    for (const member of this.world.members) member.start();
  }

  stateOf(place: number): string {
    const result = this.world.servers[place]!.life?.machine.range(ALL_KEYS);
    return result?.kind === 'range' ? result.records.map(describePair).join(' ') : '';
  }

  protected runUntil(untilMs: number): void {
    for (const { atMs, action } of this.script.actions.slice(this.actionsDone)) {
      if (atMs > untilMs) break;
      this.world.runUntil(atMs);
      this.actionsDone++;
      this.carryOut(action);
    }
    this.world.runUntil(untilMs);
  }

  private carryOut(action: HandAction): void {
    const { servers: members, network } = this.world;
    switch (action.kind) {
      case 'put':
      case 'get':
      case 'peek':
        this.client.send(action);
        return;
      case 'kill':
        this.kill(action.place);
        return;
      case 'start':
        members[action.place]!.start();
        return;
      case 'pause':
        if (members[action.place]!.state === 'down') return;
        this.note(`m${action.place} is paused`, 'bad');
        members[action.place]!.pause();
        return;
      case 'resume':
        this.note(`m${action.place} resumes`);
        members[action.place]!.resume();
        return;
      case 'isolate':
        this.isolate(action.place);
        return;
      case 'far':
        this.moveAway(action.place);
        return;
      case 'lead':
        this.handOver(action.place);
        return;
      case 'cut':
      case 'slow':
      case 'mend':
        if (network.isCut(action.from, action.to)) network.mend(action.from, action.to);
        if (action.kind === 'cut') network.cut(action.from, action.to);
        network.setLag(action.from, action.to, action.kind === 'slow' ? SLOW_LINK_MS : 0);
        return;
      case 'clock':
        this.note(`The clock of m${action.place} runs at ${action.percent / 100}×`);
        members[action.place]!.clock.setRate(action.percent / 100);
        return;
      case 'blackout':
        for (const { place } of members) this.kill(place);
        return;
      case 'heal':
        this.heal();
        return;
      default:
        unreachable(action);
    }
  }

  /** The machine loses power: what is not synced is lost, and no connection is closed. */
  private kill(place: number): void {
    this.world.servers[place]!.end({ survival: 0 });
    this.client.memberEnded(place);
  }

  private isolate(place: number): void {
    this.note(`m${place} is cut off`, 'bad');
    const others = this.world.servers.filter((other) => other.place !== place);
    for (const cut of others.flatMap((other) => bothWays('cut', [place, other.place]))) this.carryOut(cut);
  }

  private moveAway(place: number): void {
    this.note(`m${place} is far away`, 'bad');
    const { servers: members, network } = this.world;
    for (const other of members) {
      network.setLag(place, other.place, FAR_LINK_MS);
      network.setLag(other.place, place, FAR_LINK_MS);
    }
  }

  private handOver(place: number): void {
    const leader = this.world.leader();
    if (leader === undefined) this.note('There is no leader that could hand over');
    else leader.run(() => leader.life?.replica.transferLeadership(this.world.servers[place]!.id));
  }

  private heal(): void {
    this.note('Everything is repaired', 'good');
    this.world.injector.heal();
    this.world.network.conditions = NETWORK;
    for (const member of this.world.servers) member.start();
  }
}
