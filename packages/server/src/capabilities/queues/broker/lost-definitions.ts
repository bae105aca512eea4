/**
 * After a recovery or a restore, a group may know ids and versions of queues that the directory has lost. The directory then
 * skips them, so that none is given twice (RC7). Every step may be repeated, also by two members at once.
 */
import { isDeepStrictEqual } from 'node:util';
import { initialAttributes } from '../model/queue-attributes.ts';
import { type DefinedQueue, gateIn, type QueueDefinition, SKIPPING_NAME } from '../model/queue-definition.ts';
import type { QueueBroker } from './broker.ts';
import type { QueueGroup } from './queue-group.ts';
import { catchUp } from './service-calls.ts';

const SKIPPED: QueueDefinition = {
  format: 1,
  groups: [],
  deduplicatesByGroup: false,
  createdMs: 0,
  modifiedMs: 0,
  attributes: initialAttributes(false),
  tags: {},
  tasks: [],
};

/**
 * Creates and deletes a queue for each lost id. Their messages then go as after a deletion.
 * @param highest the highest id that some groups know
 */
export async function skipLostIds(broker: QueueBroker, highest: number): Promise<void> {
  const { directory } = broker;
  const isBehind = (): boolean => directory.facts.lastId < highest || directory.byName.has(SKIPPING_NAME);
  if (isBehind()) await catchUp(broker.service);
  while (isBehind()) {
    const listing = directory.byName.get(SKIPPING_NAME);
    if (listing === undefined) await broker.define({ id: 0, name: SKIPPING_NAME, version: 0 }, SKIPPED);
    else await broker.define(listing, undefined);
  }
}

/** Stores a definition again until its version is above that of lost settings in the group. */
export async function skipLostVersions(broker: QueueBroker, group: QueueGroup, id: number): Promise<void> {
  const part = group.parts.get(id);
  if (part === undefined) return;
  const known = [part.facts.settings, part.gate.rules] as const;
  const behind = (): DefinedQueue | undefined => {
    const queue = broker.withId(id);
    return queue &&
      queue.version <= known[0].version &&
      !isDeepStrictEqual([queue.settings, gateIn(queue, group.number)], known)
      ? queue
      : undefined;
  };
  if (behind() !== undefined) await catchUp(broker.service);
  for (let queue = behind(); queue !== undefined; queue = behind())
    await broker.define(queue, queue.definition);
}
