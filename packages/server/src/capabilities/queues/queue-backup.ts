/**
 * The groups of queues in a backup, at a member that hosts them all. Its copies lag by different amounts, so they are captured in a turn in which
 * none shows the effect of a step that another lacks (B2).
 */

import { QUEUE_GROUPS_MAX } from '@synod/coordination/queues/limits.ts';
import type { QueueDirectory } from '@synod/coordination/queues/queue-directory.ts';
import type { QueueStore } from '@synod/coordination/queues/queue-store.ts';
import { QUEUE_GROUP_MODULES } from '@synod/coordination/topics/topics-module.ts';
import type { StoredState } from '../../engine/groups/groups-api.ts';
import type { BackupShare, BackupUnderWay, CapturedPart } from '../../host/contract/backup.ts';
import type { BasicHost } from '../../host/host.ts';
import { catchUpWith, isStopped, storeObstacle, storePart } from '../../services/backup/taking/store-part.ts';
import type { QueueBroker } from './broker/broker.ts';
import type { QueueGroup } from './broker/queue-group.ts';
import { groupNameOf, groupNumberIn } from './model/queue-names.ts';

/** One group shows the effect of a step that this member's copy of another group lacks. */
export interface GroupSkew {
  readonly behind: number;
  /** Has the numbers of both sides. */
  readonly text: string;
}

export interface QueueBackupParts {
  readonly host: Pick<BasicHost, 'groups'>;
  broker(): QueueBroker | undefined;
}

const nameOf = ({ number }: QueueGroup): string => groupNameOf(number);

export class QueueBackup implements BackupShare {
  private readonly parts: QueueBackupParts;
  private readonly underWay: BackupUnderWay;
  private readonly stored = new Map<string, StoredState['service']>();
  /** The texts of skews that catching up has not ended. A recovery leaves such, and so does a lost quorum. */
  private readonly lasting = new Set<string>();
  private withoutQuorum: readonly QueueGroup[] = [];
  private isCatchingUp = false;

  constructor(parts: QueueBackupParts, underWay: BackupUnderWay) {
    this.parts = parts;
    this.underWay = underWay;
  }

  groups(): string[] {
    return [...this.stores.keys()];
  }

  async prepare(): Promise<string[]> {
    const { open } = this;
    const { groups } = this.parts.host;
    const haveQuorum = await Promise.all(open.map(({ service }) => catchUpWith(service)));
    this.withoutQuorum = open.filter((_, at) => !haveQuorum[at]);
    for (const { name } of this.underWay.takesStored ? groups.list() : []) {
      if (groupNumberIn(name) === undefined || this.stores.has(name)) continue;
      const stored = await groups.storedState({ name, modules: QUEUE_GROUP_MODULES });
      if (stored !== undefined) this.stored.set(name, stored.service);
    }
    return [...this.withoutQuorum.filter(({ number }) => number !== 0).map(nameOf), ...this.stored.keys()];
  }

  obstacle(): string | undefined {
    const broker = this.parts.broker();
    const obstacle = [...this.stores].map(([name, service]) => storeObstacle(name, service)).find(Boolean);
    if (obstacle !== undefined || broker === undefined) return obstacle;
    const stores = new Map(this.open.map(({ number, state }) => [number, state.store]));
    const skews = skewsOf(stores, broker.directory).filter(({ text }) => !this.lasting.has(text));
    if (skews.length > 0 && !this.isCatchingUp) void this.catchUp(broker, skews);
    return skews[0]?.text;
  }

  capture(): CapturedPart[] {
    const stores = [...this.stores].sort(([one], [other]) => one.localeCompare(other));
    return stores.map(([name, service]) => storePart(name, service, this.underWay.ended));
  }

  private get open(): QueueGroup[] {
    return [...(this.parts.broker()?.groups.open.values() ?? [])].filter((group) => !isStopped(group));
  }

  /** By name, without group 0. */
  private get stores(): Map<string, StoredState['service']> {
    const open = this.open.flatMap((group) =>
      group.number === 0 ? [] : [[nameOf(group), group.service] as const],
    );
    return new Map([...this.stored, ...open].filter(([, service]) => !isStopped({ service })));
  }

  /** A skew that is still the same afterwards does not come from lag. */
  private async catchUp(broker: QueueBroker, skews: readonly GroupSkew[]): Promise<void> {
    this.isCatchingUp = true;
    for (const [behind, ofGroup] of Map.groupBy(skews, (skew) => skew.behind)) {
      // Group 0 tells whether a group that is not open here exists.
      const { service } = this.open.find(({ number }) => number === behind) ?? broker;
      const isHopeless = this.withoutQuorum.some((group) => group.service === service);
      if (isHopeless || (await catchUpWith(service))) for (const { text } of ofGroup) this.lasting.add(text);
    }
    this.isCatchingUp = false;
  }
}

/** @param stores by the number of their group */
export function skewsOf(
  stores: ReadonlyMap<number, QueueStore>,
  directory: Pick<QueueDirectory, 'facts' | 'byId'>,
): GroupSkew[] {
  const skews: GroupSkew[] = [];
  for (const [from, store] of stores) {
    for (let to = 0; to <= QUEUE_GROUPS_MAX; to++) {
      const posted = store.outbox.postedTo(to);
      const handedOver = store.outbox.handedOverTo(to);
      const adopted = stores.get(to)?.outbox.adoptedFrom(from).last ?? 0;
      const route = `of the letters from group ${from} to ${to}, ${adopted} have arrived`;
      if (handedOver > adopted) skews.push({ behind: to, text: `${route} and ${handedOver} have left` });
      if (adopted > posted) skews.push({ behind: from, text: `${route} and ${posted} were posted` });
    }
    const { lastId } = directory.facts;
    if (store.highestQueue > lastId)
      skews.push({
        behind: 0,
        text: `group ${from} has queue ${store.highestQueue}, the directory ${lastId}`,
      });
    for (const id of directory.byId.keys())
      if (store.hasDropped(id)) skews.push({ behind: 0, text: `only group ${from} has deleted queue ${id}` });
  }
  return skews;
}
