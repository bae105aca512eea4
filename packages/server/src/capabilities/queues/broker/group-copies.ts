/** The groups of queues at this member: which exist, and its own copies of some (docs/internals/spec/placement.md). */
import { type MemberId, memberId } from '@synod/consensus';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { QUEUE_GROUP_MODULES } from '@synod/coordination/topics/topics-module.ts';
import type { PlacedGroup, ServedCopy } from '../../../engine/groups/groups-api.ts';
import type { BasicHost } from '../../../host/host.ts';
import { clockOf } from '../../../host/service-calls.ts';
import { groupNameOf, groupNumberIn } from '../model/queue-names.ts';
import { QueueGroup } from './queue-group.ts';

/** A quarter of what group 0 keeps in memory, because there may be many groups. A member that lags further gets a snapshot. */
const TRIMMING = { logBytesMax: 16 * 1024 * 1024 };

export type CopiesHost = Pick<BasicHost, 'service' | 'follow' | 'process' | 'reaches'> & {
  readonly groups: Pick<BasicHost['groups'], 'list' | 'faultOf' | 'keepPlaced' | 'hostsOf'>;
};

export class GroupCopies {
  /** By number. Group 0 is at every member, and in no worker. */
  readonly open = new Map<number, QueueGroup>();
  /** The open copies that take requests. A copy takes none while a restore has dropped its messages. */
  readonly served = new Map<number, QueueGroup>();
  /** Called inside the apply after each command of a group, with the queues that it touched. They may only take note. */
  readonly listeners: ((group: QueueGroup, queues: ReadonlySet<number>) => void)[] = [];
  /** Called when a copy stops taking requests. */
  readonly endListeners: (() => void)[] = [];
  private readonly host: CopiesHost;
  private readonly kept = new Map<number, PlacedGroup>();

  constructor(host: CopiesHost) {
    this.host = host;
    if (host.process !== 'worker') this.serve(0, host.service, undefined);
  }

  /** Also those whose queues were all deleted: they may still have letters, and their membership must follow the cluster's. */
  founded(): number[] {
    return [0, ...this.host.groups.list().flatMap(({ name }) => groupNumberIn(name) ?? [])];
  }

  /** From now on, this member has a copy whenever the placement says so. A new group is founded once most members have called this. */
  keep(number: number): void {
    if (number === 0 || this.kept.has(number) || this.host.process === 'member') return;
    const placed = this.host.groups.keepPlaced({
      name: groupNameOf(number),
      modules: QUEUE_GROUP_MODULES,
      trimming: TRIMMING,
      serve: ({ service, closing }) => this.serve(number, service, closing),
    });
    this.kept.set(number, placed);
  }

  hasPlacement(number: number): boolean {
    return this.kept.get(number)?.hasPlacement === true;
  }

  /** The hosts to ask. This member stands for its other process. A host of a group without a placement waits for its own copy. */
  routeTo(number: number): readonly MemberId[] {
    const { service, process, groups, reaches } = this.host;
    const self = memberId(service.memberId);
    if (number === 0) return process === 'worker' ? [self] : [];
    if (process === 'member')
      return groups
        .hostsOf(groupNameOf(number))
        .filter((id) => reaches(id))
        .sort((a, b) => Number(b === self) - Number(a === self));
    const placed = this.kept.get(number);
    return placed?.hasPlacement ? placed.route : [];
  }

  faultOf(number: number): string | undefined {
    return this.host.groups.faultOf(groupNameOf(number));
  }

  private serve(number: number, service: CoordinationService, closing: AbortSignal | undefined): ServedCopy {
    let group: QueueGroup | undefined;
    let hasEnded = false;
    const listener = (queues: ReadonlySet<number>): void => {
      if (group === undefined) return;
      this.setServed(group, !group.state.store.isUnloaded);
      if (group.isServed) for (const one of this.listeners) one(group, queues);
    };
    const end = (): void => {
      hasEnded = true;
      if (!group?.state.listeners.delete(listener)) return;
      this.open.delete(number);
      this.setServed(group, false);
    };
    closing?.addEventListener('abort', end);
    this.host.follow(
      queuesModule,
      (state) => {
        if (hasEnded) return;
        group = new QueueGroup(number, service, state, clockOf(this.host.service));
        state.listeners.add(listener);
        this.open.set(number, group);
        this.setServed(group, true);
      },
      service,
    );
    return {
      async vacate() {
        end();
        await group?.untilUnused(closing);
      },
    };
  }

  private setServed(group: QueueGroup, isServed: boolean): void {
    if (group.isServed === isServed) return;
    group.isServed = isServed;
    if (isServed) this.served.set(group.number, group);
    else {
      this.served.delete(group.number);
      for (const one of this.endListeners) one();
    }
  }
}
