/** Chooses members for the copies of a group: few witnesses, few spares, many zones, and then the members with the fewest copies. */
import { COPIES } from './placements-module.ts';
import type { SeenGroup, SeenHost } from './planner.ts';

export class HostChoice {
  /** In the order of their ids, which breaks all ties. */
  readonly all: readonly SeenHost[];
  readonly takers: readonly SeenHost[];
  /** One taker for all that suit a group equally. */
  readonly kinds: readonly SeenHost[];
  private readonly byId: ReadonlyMap<string, SeenHost>;
  /** By id: how many targets name the member. A group that is on every member counts for none. */
  private readonly copies = new Map<string, number>();

  constructor(hosts: readonly SeenHost[], groups: readonly SeenGroup[]) {
    // A removal may leave too few takers. Then a copy on a drained member is better than none.
    const areTooFew = hosts.filter(isTaker).length < COPIES[0];
    const isLastResort = ({ role }: SeenHost): boolean => role === 'drained' && areTooFew;
    this.all = hosts
      .map((host): SeenHost => (isLastResort(host) ? { ...host, role: 'taker' } : host))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
    this.takers = this.all.filter(isTaker);
    this.kinds = [
      ...new Map(
        this.takers.map((host) => [`${host.isWitness}${host.isSpare}${host.zone ?? ''}`, host]),
      ).values(),
    ];
    this.byId = new Map(this.all.map((host) => [host.id, host]));
    for (const { placement } of groups)
      for (const id of placement?.target ?? []) this.copies.set(id, (this.copies.get(id) ?? 0) + 1);
  }

  /** Undefined: it is gone. */
  host(id: string): SeenHost | undefined {
    return this.byId.get(id);
  }

  /** Without those that are gone. */
  hostsAmong(ids: readonly string[]): SeenHost[] {
    return ids.map((id) => this.byId.get(id)).filter((host) => host !== undefined);
  }

  copiesAt({ id }: SeenHost): number {
    return this.copies.get(id) ?? 0;
  }

  wanted({ copies }: SeenGroup): number {
    return Math.min(copies, this.takers.length);
  }

  /** The hosts that the group should have, if `present` have it now. It keeps as many of them as it may. */
  targetFrom(group: SeenGroup, present: readonly SeenHost[]): SeenHost[] {
    const wanted = this.wanted(group);
    const live = present.filter((host) => isLive(group, host));
    const down = present.filter((host) => !live.includes(host));
    const fresh = this.takers.filter((host) => mayGetCopy(group, host) && !present.includes(host));
    const liveMin = Math.min(wanted, live.length);
    const drained = ({ role }: SeenHost): boolean => role === 'drained';
    const leaving = live.filter((host) => drained(host) || host.role === 'removed');

    let target = this.filled(group, [], live.filter(isTaker), wanted);
    target = this.filled(group, target, fresh, liveMin);
    // A live copy stays on a member that leaves until another live one takes its place.
    const staying = this.filled(group, target, leaving, liveMin).slice(target.length);
    target = this.filled(group, target, down.filter(isTaker), wanted);
    target = this.filled(group, target, fresh, wanted);
    return this.filled(group, [...target, ...staying], down.filter(drained), wanted);
  }

  /** Adds the best of the candidates, one by one, until there are `count` members or no candidates. */
  filled(
    group: SeenGroup,
    chosen: readonly SeenHost[],
    candidates: readonly SeenHost[],
    count: number,
  ): SeenHost[] {
    const target = [...chosen];
    while (target.length < count) {
      const best = leastBy(
        candidates.filter((host) => !target.includes(host)),
        (host) => {
          const isTarget = group.placement?.target.includes(host.id) === true;
          const copies = this.copiesAt(host);
          return [misfit(host, target), Number(!isTarget), copies, Number(host.id !== group.leader)];
        },
      );
      if (best === undefined) break;
      target.push(best);
    }
    return target;
  }
}

export function isTaker({ role }: SeenHost): boolean {
  return role === 'taker';
}

export function isLive({ downAt }: SeenGroup, host: SeenHost | undefined): boolean {
  return host?.isUp === true && !downAt.includes(host.id);
}

export function mayGetCopy(group: SeenGroup, host: SeenHost): boolean {
  return isLive(group, host) && !host.isFull;
}

/** Each outweighs all that can add up below it. */
const MISFIT = { otherWitness: 100, otherSpare: 10, sameZone: 2, witness: 1 } as const;

/**
 * How badly a member suits the other hosts of a group; 0 is best. Each term belongs to one member or one pair. So an exchange for a
 * member that suits better improves the whole group, and such exchanges come to an end.
 */
export function misfit(host: SeenHost, others: readonly SeenHost[]): number {
  let sum = host.isWitness ? MISFIT.witness : 0;
  for (const other of others) {
    if (host.isWitness && other.isWitness) sum += MISFIT.otherWitness;
    // H10: the voters keep the majority.
    if (host.isSpare && other.isSpare) sum += MISFIT.otherSpare;
    if (host.zone !== undefined && host.zone === other.zone) sum += MISFIT.sameZone;
  }
  return sum;
}

/** The first item with the least key. A later number of a key only breaks ties. */
export function leastBy<T>(items: readonly T[], keyOf: (item: T) => readonly number[]): T | undefined {
  let least: { item: T; key: readonly number[] } | undefined;
  for (const item of items) {
    const key = keyOf(item);
    const at = key.findIndex((part, place) => part !== least?.key[place]);
    if (least === undefined || (at >= 0 && key[at]! < least.key[at]!)) least = { item, key };
  }
  return least?.item;
}
