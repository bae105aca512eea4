/**
 * Streams of watches that stay with one member: from the past, the present and the future, with filters, with requests for
 * progress, and with a reader that stops reading.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Synod } from '@synod/sdk';
import type { KeyValue, WithHeader } from '../../interop/keys/etcd3/client.ts';
import type { KeyChange } from '../verdict/change-log.ts';
import { type WatchedKeys, WatchRule } from '../verdict/watch-rule.ts';
import { type Actor, ignoreUnanswered, Unanswered } from './actor.ts';
import type { Etcd3Client, Etcd3Stream } from './drivers.ts';
import { LEASE_PREFIX } from './leases.ts';
import { REGISTER_PREFIX } from './registers.ts';
import { ACCOUNT_PREFIX } from './transfers.ts';

const BALLAST_PREFIX = 'ballast/';
const BALLAST_BYTES = 3_000;
const BALLAST_EVERY_MS = 500;
/** Each watch multiplies the ballast, until the member has no room to send and lets the watches fall behind. */
const BALLAST_WATCHES = 10;
const PAST_REVISIONS_MAX = 500;
const REPLAYED_REVISIONS = 200;

interface WatchResponse extends WithHeader {
  readonly watch_id: string;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly events: readonly { readonly kv: KeyValue; readonly prev_kv: KeyValue | null }[];
}

export function watch(actor: Actor<Etcd3Client>): void {
  const { stage, random } = actor;
  const past = (): number => Math.max(1, stage.revisions.highest - random.below(PAST_REVISIONS_MAX));
  actor.repeat('watches', async (worked) => {
    const isSlow = random.chance(0.4);
    const watches: WatchedKeys[] = [REGISTER_PREFIX, random.pick([ACCOUNT_PREFIX, LEASE_PREFIX])].map(
      (prefix) => ({
        prefix,
        from: random.pick([0, past(), past(), stage.revisions.highest + random.below(200)]),
        without: random.pick([undefined, undefined, 'puts', 'deletes'] as const),
      }),
    );
    for (let i = 0; isSlow && i < BALLAST_WATCHES; i++)
      watches.push({ prefix: BALLAST_PREFIX, from: past() });
    const { stream, isOpen } = await openWatches(actor, watches, worked);
    // A member that is cut off keeps its stream, so that the watches see how it catches up.
    const isLagging = (): boolean => performance.now() - heardAtMs > 2_000 && random.chance(0.95);
    let heardAtMs = performance.now();
    stream.on('data', ({ events }: WatchResponse) => {
      if (events.length > 0) heardAtMs = performance.now();
    });
    for (
      let steps = (isSlow ? 7 : 2) + random.below(5);
      (steps > 0 || isLagging()) && isOpen() && stage.isRunning;
      steps--
    ) {
      stream.write({ progress_request: {} });
      if (isSlow && steps > 2) stream.pause();
      else stream.resume();
      await stage.pause(200 + random.below(1_500));
    }
    stream.cancel();
    stream.resume();
  });
}

/** Compacts at a recent change of a register. Returns its revision, from which a watch must still get everything (C11). */
export async function compactForReplay(actor: Actor<Etcd3Client>): Promise<number> {
  const { log } = actor.stage;
  let revision = Math.max(1, log.revision - REPLAYED_REVISIONS);
  while (revision < log.revision && !log.changesAt(revision)[0]?.key.startsWith(REGISTER_PREFIX)) revision++;
  // A fault may have compacted further already.
  await actor
    .call({ kind: 'compact', revision }, (client) => client.kv.compact({ revision, physical: true }))
    .catch(ignoreUnanswered);
  actor.disconnect();
  return revision;
}

/** Watches recent history until the member has told all of it (C17). @throws Unanswered */
export async function replayHistory(actor: Actor<Etcd3Client>, from: number): Promise<void> {
  const revision = actor.stage.revisions.highest;
  const { stream, rules, isOpen } = await openWatches(
    actor,
    [{ prefix: REGISTER_PREFIX, from }],
    () => undefined,
  );
  try {
    for (let tries = 0; tries < 200 && isOpen(); tries++) {
      stream.write({ progress_request: {} });
      await sleep(50);
      const [rule] = rules.values();
      if (rule === 'canceled' || (rule !== undefined && rule.next > revision)) return;
    }
    throw new Unanswered(`a watch from revision ${from} did not reach ${revision}`);
  } finally {
    stream.cancel();
  }
}

export function writeBallast(actor: Actor<Synod>): void {
  actor.repeat('ballast', async (worked) => {
    const value = `${actor.stage.uniqueNumber()}`.padEnd(BALLAST_BYTES, '.');
    // Neighbouring revisions expose a watch that resumes one revision too early or too late.
    await actor.call({ kind: 'ballast' }, (client) =>
      Promise.all([0, 1, 2, 3].map((i) => client.put(`${BALLAST_PREFIX}${i}`, value))),
    );
    worked();
    await actor.stage.pause(BALLAST_EVERY_MS);
  });
}

interface OpenWatches {
  readonly stream: Etcd3Stream;
  /** By the id of the watch. A compaction cancels a watch. */
  readonly rules: Map<string, WatchRule | 'canceled'>;
  isOpen(): boolean;
}

/** A watch from revision 0 starts at the member's present. */
async function openWatches(
  actor: Actor<Etcd3Client>,
  watches: readonly WatchedKeys[],
  onEvents: () => void,
): Promise<OpenWatches> {
  const { stage } = actor;
  const stream = await (await actor.connect()).watchClient.watch();
  const { name } = actor;
  const rules: OpenWatches['rules'] = new Map();
  const uncreated = [...watches];
  let isOpen = true;
  stream.on('status', () => (isOpen = false));
  stream.on('data', ({ header, watch_id: id, created, canceled, events }: WatchResponse) => {
    const revision = Number(header.revision);
    const keys = created ? uncreated.shift() : undefined;
    const changes = events.map(({ kv, prev_kv }) => ({
      ...changeOf(kv),
      previous: prev_kv === null ? undefined : changeOf(prev_kv),
    }));
    stage.record({
      client: name,
      watch: id,
      keys,
      revision,
      canceled: canceled || undefined,
      events: changes.map((change) => change.revision),
    });
    if (canceled) rules.set(id, 'canceled');
    else if (keys !== undefined)
      rules.set(id, new WatchRule(stage, name, { ...keys, from: keys.from || revision + 1 }));
    else
      for (const rule of id === '-1' ? rules.values() : [rules.get(id)]) {
        if (!(rule instanceof WatchRule)) continue;
        if (changes.length === 0) rule.progressed(revision);
        else rule.received(changes);
      }
    if (changes.length > 0) onEvents();
  });
  for (const { prefix, from, without } of watches) {
    // Every prefix ends with a slash, and `0` is the next character.
    const range = { key: Buffer.from(prefix), range_end: Buffer.from(prefix.replace(/\/$/, '0')) };
    const filters = without === undefined ? [] : [without === 'puts' ? 0 : 1];
    stream.write({ create_request: { ...range, start_revision: from, filters, prev_kv: true } });
  }
  return { stream, rules, isOpen: () => isOpen };
}

function changeOf({ key, value, version, mod_revision }: KeyValue): KeyChange {
  return {
    key: `${key}`,
    revision: Number(mod_revision),
    value: version === '0' ? null : `${value}`,
    version: Number(version),
  };
}
