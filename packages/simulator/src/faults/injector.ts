/** Applies faults to the members and the network of a world. Each ends when its time is over or everything heals. */

import { unreachable } from '@synod/consensus';
import type { SimulatedMember } from '../members/simulated-member.ts';
import type { SimulatedObserver } from '../members/simulated-observer.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from '../world/event-queue.ts';
import { CALM_NETWORK, type Network, type NetworkConditions } from '../world/network.ts';
import { DISK_BYTES_PER_SECOND } from '../world/simulated-disk.ts';
import type { Trace } from '../world/trace.ts';
import type { Administrator } from './administrator.ts';
import { type DirectedLink, linksToCut } from './cut-links.ts';
import {
  type CutShape,
  describeFault,
  type Fault,
  type FaultAction,
  type FaultKind,
  type Target,
} from './fault.ts';

export interface InjectorParts {
  readonly queue: EventQueue;
  readonly network: Network;
  readonly trace: Trace;
  readonly random: SeededRandom;
  readonly administrator: Administrator;
  /** By place; grows. */
  readonly members: readonly SimulatedMember[];
  readonly observers: readonly SimulatedObserver[];
  readonly leaderPlace: () => number | undefined;
}

/** A fault of observers strikes one in so many. */
const OBSERVERS_A_STRIKE = 100;
const OLD_COPY_MS_MAX = 10_000;

export class Injector {
  readonly injected = new Map<FaultKind, number>();
  /** By place: the supervisor does not restart the member before this time. */
  readonly downUntilMs: number[] = [];
  private readonly parts: InjectorParts;
  private healed = false;

  constructor(parts: InjectorParts) {
    this.parts = parts;
  }

  plan(faults: readonly Fault[]): void {
    for (const fault of faults)
      this.parts.queue.after(fault.atMs, () => {
        if (!this.healed) this.inject(fault);
      });
  }

  /** Ends all faults. Lost disks stay lost; the administrator replaces their members. */
  heal(): void {
    this.healed = true;
    this.parts.network.heal();
    this.downUntilMs.length = 0;
    for (const member of [...this.parts.members, ...this.parts.observers]) {
      member.resume();
      member.clock.setRate(1);
      member.disk.slowness = 1;
      member.disk.bytesPerSecond = DISK_BYTES_PER_SECOND;
      member.disk.capacityBytes = Number.POSITIVE_INFINITY;
      member.disk.failOn('sync', undefined);
    }
  }

  private inject(fault: Fault): void {
    this.parts.trace.note(describeFault(fault));
    const { kind } = fault.action;
    this.injected.set(kind, (this.injected.get(kind) ?? 0) + 1);
    const { members, observers } = this.parts;
    if (!fault.isOfObservers) this.carryOut(fault.action, members);
    else
      for (let left = observers.length; left > 0; left -= OBSERVERS_A_STRIKE)
        this.strikeObserver(fault.action);
  }

  /** Plays the fault among one observer, its parent, its children and the members. Parents are struck more often. */
  private strikeObserver(action: FaultAction): void {
    const { members, observers, random, network } = this.parts;
    const parentOf = ({ parent }: SimulatedObserver) => observers.filter(({ place }) => place === parent);
    const drawn = random.pick(observers);
    const target = random.pick([drawn, ...parentOf(drawn)]);
    const family = [
      ...new Set([target, ...parentOf(target), ...observers.filter(({ parent }) => parent === target.place)]),
    ];
    switch (action.kind) {
      case 'wipe':
        random.pick([
          () => target.wipe(),
          () => target.empty(),
          () => this.afterwards(random.between(0, OLD_COPY_MS_MAX), target.copy()),
        ])();
        return;
      case 'rot':
      case 'misdirect':
        target.isDamaged = true;
        target.disk[action.kind === 'rot' ? 'rotFrame' : 'misdirectInto'](random);
        target.end({ survival: 0 });
        return;
      case 'clog':
        network.clog(target.parent ?? 0, target.place, action.forMs);
        return;
      case 'crashAll':
        this.carryOut(action, family);
        return;
      default:
        if (action.kind === 'slowDisk' && random.chance(0.3)) target.disk.hang(action.forMs);
        else if ('target' in action) this.carryOut({ ...action, target: 0 }, [...family, ...members]);
    }
  }

  /** The action's numbers are indexes of `members`. */
  private carryOut(action: FaultAction, members: readonly SimulatedMember[]): void {
    const { network, queue, random, administrator } = this.parts;
    switch (action.kind) {
      case 'crash':
        this.crash(members[this.placeOf(action.target)]!, action.power, action.downMs);
        return;
      case 'crashAll':
        for (const member of members) this.crash(member, action.power, action.downMs * (1 + random.next()));
        return;
      case 'pause':
        this.pause(members[this.placeOf(action.target)]!, action.forMs);
        return;
      case 'slow':
        this.slow(members[this.placeOf(action.target)]!, action.pauseMs, queue.nowMs + action.forMs);
        return;
      case 'cut':
        this.cut(linksAmong(members, action.shape, this.placeOf(action.target), action.bits), action.forMs);
        return;
      case 'clog':
        network.clog(action.from, action.to, action.forMs);
        return;
      case 'network':
        this.impose(action.conditions, action.forMs);
        return;
      case 'lossyTcp':
        this.impose({ ...CALM_NETWORK, segmentLossProbability: action.probability }, action.forMs);
        return;
      case 'largePackets':
      case 'connection':
        this.obstruct(members[this.placeOf(action.target)]!, action);
        return;
      case 'thinLinks':
      case 'longLinks':
      case 'thinDisk':
        this.throttle(action, members);
        return;
      case 'clockRate': {
        const { clock } = members[this.placeOf(action.target)]!;
        clock.setRate(action.rate);
        this.afterwards(action.forMs, () => clock.setRate(1));
        return;
      }
      case 'clockJump':
        members[this.placeOf(action.target)]!.clock.jump(action.byMs);
        return;
      case 'slowDisk':
        this.slowDisk(members[this.placeOf(action.target)]!, action.factor, action.forMs);
        return;
      case 'failSync': {
        const member = members[this.placeOf(action.target)]!;
        member.mayStop = true;
        member.disk.failOn('sync', 'failed');
        return;
      }
      case 'fullDisk':
        this.fillDisk(members[this.placeOf(action.target)]!, action.forMs);
        return;
      case 'rot':
      case 'misdirect':
      case 'wipe':
        administrator.lose(this.placeOf(action.target), action.kind);
        return;
      case 'transfer':
        administrator.transfer(action.to);
        return;
      case 'membership':
        administrator.changeMembership(action.voterBits, action.learnerBits);
        return;
      default:
        unreachable(action);
    }
  }

  private cut(links: readonly DirectedLink[], forMs: number): void {
    const { network, random } = this.parts;
    for (const [from, to] of links) {
      network.cut(from, to);
      // The other links fall silent.
      if (random.chance(0.5)) network.reset(from, to);
    }
    this.afterwards(forMs, () => {
      for (const [from, to] of links) network.mend(from, to);
    });
  }

  private obstruct(
    { place }: SimulatedMember,
    action: Extract<FaultAction, { kind: 'largePackets' | 'connection' }>,
  ): void {
    const what = action.kind === 'connection' ? action.link : action.kind;
    this.afterwards(action.forMs, this.parts.network.obstruct(place, what));
  }

  private fillDisk(member: SimulatedMember, forMs: number): void {
    member.mayStop = true;
    member.disk.capacityBytes = member.disk.usedBytes;
    this.afterwards(forMs, () => {
      member.disk.capacityBytes = Number.POSITIVE_INFINITY;
    });
  }

  private slowDisk({ disk }: SimulatedMember, factor: number, forMs: number): void {
    disk.slowness = factor;
    this.afterwards(forMs, () => {
      disk.slowness = 1;
    });
  }

  private impose(conditions: NetworkConditions, forMs: number): void {
    const { network } = this.parts;
    network.conditions = conditions;
    this.afterwards(forMs, () => {
      if (network.conditions === conditions) network.conditions = CALM_NETWORK;
    });
  }

  private throttle(
    action: Extract<FaultAction, { kind: 'thinLinks' | 'longLinks' | 'thinDisk' }>,
    members: readonly SimulatedMember[],
  ): void {
    const { network } = this.parts;
    const struck = action.target === 'all' ? [...members] : [members[this.placeOf(action.target)]!];
    const links = struck.flatMap((member) => linksAmong(members, 'isolate', members.indexOf(member), 0));
    const set = (isOn: boolean): void => {
      if (action.kind === 'thinDisk')
        for (const { disk } of struck)
          disk.bytesPerSecond = isOn ? action.bytesPerSecond : DISK_BYTES_PER_SECOND;
      else if (action.kind === 'longLinks')
        for (const [from, to] of links) network.setLag(from, to, isOn ? action.lagMs : 0);
      else
        for (const [from, to] of links)
          network.setBandwidth(from, to, isOn ? action.bytesPerSecond : Number.POSITIVE_INFINITY);
    };
    set(true);
    this.afterwards(action.forMs, () => set(false));
  }

  private placeOf(target: Target): number {
    const place = target === 'leader' ? this.parts.leaderPlace() : target;
    return (place ?? 0) % this.parts.members.length;
  }

  private crash(
    member: SimulatedMember,
    power: { readonly survival: number } | undefined,
    downMs: number,
  ): void {
    const { members, observers, network, queue, random } = this.parts;
    const peers = [...members, ...observers.filter(({ id }) => network.isLinkedInTree(member.place, id))];
    this.downUntilMs[member.place] = queue.nowMs + downMs;
    member.end(power);
    // Some of the other members notice that their connection broke.
    for (const other of peers) if (other !== member && random.chance(0.7)) other.peerUnreachable(member.id);
  }

  private pause(member: SimulatedMember, forMs: number): void {
    const { starts } = member;
    member.pause();
    this.afterwards(forMs, () => {
      if (member.starts === starts) member.resume();
    });
  }

  private slow(member: SimulatedMember, pauseMs: number, untilMs: number): void {
    const { queue, random } = this.parts;
    if (this.healed || queue.nowMs >= untilMs) return;
    this.pause(member, pauseMs * random.next());
    queue.after(pauseMs * (1 + random.next()), () => this.slow(member, pauseMs, untilMs));
  }

  private afterwards(forMs: number, job: () => void): void {
    this.parts.queue.after(forMs, () => {
      if (!this.healed) job();
    });
  }
}

/** A fault of observers spares the links between members. */
function linksAmong(
  cast: readonly SimulatedMember[],
  shape: CutShape,
  target: number,
  bits: number,
): DirectedLink[] {
  return linksToCut(shape, target, bits, cast.length)
    .filter((ends) => !cast[0]!.isObserver || ends.some((end) => cast[end]!.isObserver))
    .map(([from, to]) => [cast[from]!.place, cast[to]!.place]);
}
