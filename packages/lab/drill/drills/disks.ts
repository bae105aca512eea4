/** The drills of docs/operate/disk.md. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { CONSUL_KEYS } from '../../harness/stores/consul.ts';
import { PUBLISHES } from '../../harness/stores/fan-out.ts';
import { FILES } from '../../harness/stores/files.ts';
import { KEYS } from '../../harness/stores/keys.ts';
import { MESSAGES } from '../../harness/stores/messages.ts';
import { ROWS } from '../../harness/stores/rows.ts';
import type { Store } from '../../harness/stores/store.ts';
import { ZNODES } from '../../harness/stores/znodes.ts';
import { Section } from '../manual.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { untilHealthy } from './members.ts';

interface Filler {
  readonly store: Store;
  /** The name that the manual's example has for the queue, bucket, table or prefix. */
  readonly space: string;
  readonly namePrefix?: string;
  readonly refusal: RegExp;
  /** Finds the block that frees the disk. Without one, the client deletes its items. */
  readonly block?: string;
  readonly words?: Readonly<Record<string, string>>;
}

const DISK_MEGABYTES = 400;
const FILLED_MEGABYTES_MIN = 10;
const VALUE_BYTES = 400_000;
const PUBLISH_BYTES = 200_000;
const LANES = 4;
const SMALL_STORES = [KEYS, ZNODES, CONSUL_KEYS];
const QUEUE: Filler = { store: MESSAGES, space: 'jobs', refusal: /RequestThrottled/, block: 'queue purge' };
const BUCKET: Filler = {
  store: FILES,
  space: 'team',
  namePrefix: 'old/',
  refusal: /^507 .*InsufficientStorage/s,
  block: 'empty-trash',
};
const FILLERS: readonly Filler[] = [
  QUEUE,
  BUCKET,
  { store: ROWS, space: 'events', refusal: /53100/, block: 'DROP TABLE' },
  { store: KEYS, space: 'old', refusal: /database space exceeded: the disk of member/, block: 'compaction' },
  {
    store: CONSUL_KEYS,
    space: 'old',
    refusal: /^500 .*the disk of member/,
    block: 'compaction',
    words: { 'old/': 'consul-old/' },
  },
  { store: ZNODES, space: 'old', refusal: /error -125/ },
];

export const FILL_DISK: Drill = {
  mount({ founders }) {
    for (const machine of founders) machine.mount(machine.dataDir, DISK_MEGABYTES);
  },
  async run(site, operator) {
    for (const filler of FILLERS) await fillAndFree(filler, site, operator);
  },
};

/** The journal and the blobs have disks of their own. */
export const FILL_SEPARATE_DISKS: Drill = {
  mount({ founders }) {
    for (const machine of founders) {
      machine.settings['wal-dir'] = machine.path('/mnt/journal');
      machine.mount(machine.dataDir, DISK_MEGABYTES);
      machine.mount(machine.path('/mnt/journal'), DISK_MEGABYTES / 2);
      machine.mount(join(machine.dataDir, 'groups/files-blobs'), DISK_MEGABYTES / 2);
    }
  },
  async run(site, operator) {
    for (const filler of [BUCKET, QUEUE]) await fillAndFree(filler, site, operator);
  },
};

async function fillAndFree(filler: Filler, site: Site, operator: Operator): Promise<void> {
  const [on] = site.founders;
  const { store, space, block, words = {} } = filler;
  const client = store.open(on.addresses, site.access, space);
  await client.prepare?.();
  client.close();
  const names = await fillUntilReported(filler, site, operator);
  assert.ok(megabytesOf(names) >= FILLED_MEGABYTES_MIN, 'the last filler has not given its room back');
  if (filler === QUEUE) await publishUntilRefused(site);
  if (block !== undefined)
    await operator.follow(new Section('disk', 'Free a disk').block(block), { on, words });
  else {
    const deleter = store.open(on.addresses, site.access, space);
    for (const name of names) await deleter.delete!(name);
    deleter.close();
  }
  await untilHealthy(on, operator);
  await site.work();
}

/**
 * Fills the disk, and expects that small writes go on and that `synod health` reports the disk.
 * The last filler may give its room back late, as PostgreSQL does with its next base copy. Health is then right to be
 * silent, and the next round must find that room.
 */
async function fillUntilReported(filler: Filler, site: Site, operator: Operator): Promise<string[]> {
  const smallWriters = site.load.writers.filter(({ store }) => SMALL_STORES.includes(store));
  const names: string[] = [];
  for (let round = 1; ; round++) {
    const added = await fill(filler, site, round);
    names.push(...added);
    site.plan.say(`${filler.store.name} are refused after ${megabytesOf(names)} MB`);
    if (round > 1)
      assert.ok(megabytesOf(added) >= FILLED_MEGABYTES_MIN, 'synod health says nothing of the full disk');
    await site.load.progress(30, smallWriters);
    const { stdout } = await operator.attempt('synod health', { on: site.founders[0] });
    if (/^(failure|warning): .*(disk|room)/m.test(stdout)) return names;
  }
}

function megabytesOf(names: readonly string[]): number {
  return Math.round((names.length * VALUE_BYTES) / 1e6);
}

/** The ledger gets only the accepted ones. So the last comparison demands those, and that the refused one is nowhere. */
async function publishUntilRefused({ load, founders, access, plan }: Site): Promise<void> {
  const { ledger } = load.writers.find(({ store }) => store === PUBLISHES)!;
  const client = PUBLISHES.open(founders[0].addresses, access, 'load');
  const value = 'x'.repeat(PUBLISH_BYTES);
  let count = 0;
  await assert.rejects(async () => {
    for (; ; count++) {
      await client.create(`large-${count}`, value);
      await ledger.record(`large-${count}`, value, () => Promise.resolve());
    }
  }, /Throttled.*Nothing was stored, because the disk of member/s);
  client.close();
  plan.say(`publishes are refused after ${count} more`);
}

/** Writes through all members until each lane is refused. Resolves to the names that were written. */
async function fill(filler: Filler, site: Site, round: number): Promise<string[]> {
  const { store, space, namePrefix = '', refusal } = filler;
  const names: string[] = [];
  const runLane = async (lane: number): Promise<void> => {
    const client = store.open(site.running[lane % site.running.length]!.addresses, site.access, space);
    try {
      for (let count = 0; ; count++) {
        const name = `${namePrefix}${round}-${lane}-${count}`;
        await client.create(name, randomBytes(VALUE_BYTES * 0.75).toString('base64'));
        names.push(name);
      }
    } catch (error) {
      const { message, code = '' } = error as NodeJS.ErrnoException;
      if (!refusal.test(`${message} ${code}`))
        throw new Error(`${store.name} are not refused with ${refusal}`, { cause: error });
    } finally {
      client.close();
    }
  };
  await Promise.all(Array.from({ length: LANES }, (_, lane) => runLane(lane)));
  return names;
}
