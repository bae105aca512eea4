/** The drill of docs/operate/undo.md. The runner compares the load's own keys, znodes and files afterwards. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { RPC } from '@synod/client/rpc.ts';
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import { FILES } from '../../harness/stores/files.ts';
import { etcdClientAt, KEYS } from '../../harness/stores/keys.ts';
import type { Item, Store, StoreClient } from '../../harness/stores/store.ts';
import { ZNODES } from '../../harness/stores/znodes.ts';
import { Section } from '../manual.ts';
import type { Operator, Place } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { init } from './managed.ts';

/** In the order of the manual's lines. */
const VICTIMS = [
  { store: KEYS, space: 'shop/config', items: itemsOf('', 100_000) },
  { store: ZNODES, space: 'shop/config', items: itemsOf('', 3_000) },
  { store: FILES, space: 'shop', items: itemsOf('config/', 1_100) },
] as const;
/** Its name begins as that of the victims does. */
const NEIGHBOUR = 'config-beside';
const WRITES_AT_ONCE = 50;
const TRANSACTION_PUTS = 128;
/** The command runs this long between two looks at its progress. */
const STEP_MS = 30;

export const MISTAKE: Drill = {
  init,
  runsAlone: true,
  async run(site, operator) {
    const words: Record<string, string> = {
      '/mnt/backups': join(site.plan.directory, 'backups'),
      '/shop/config': '/shop/config',
    };
    const place = { on: site.founders[0], words };
    const type = (...lines: string[]) => operator.follow(lines, place);
    await fill(site);
    words['20270301T02'] = JSON.parse(await type('synod backup create /mnt/backups -w json')).id;
    await site.work();
    words['10m ago'] = words['yesterday 18:00'] = new Date().toISOString();
    // The timeline and the history must outlast the processes.
    for (const machine of site.founders) await machine.stop().then(() => machine.start());
    await site.work();

    for (const [source, heading] of Object.entries({ history: 'Undo a mistake', backup: 'From a backup' })) {
      await type('synod del --prefix shop/config/', 'synod files rm -r shop/config');
      await using(site, VICTIMS[1], (client) => forAll(VICTIMS[1].items, ([name]) => client.delete!(name)));
      await using(site, { store: ZNODES, space: 'shop' }, (client) => client.delete!('config'));
      if (source === 'backup') await type('synod compaction now', 'synod files empty-trash shop');
      for (const [at, line] of new Section('undo', heading).block('synod undo').entries()) {
        const victim = VICTIMS[at]!;
        const beside = { store: victim.store, space: 'shop' };
        const read = async (client: StoreClient) =>
          (await client.readAll([])).filter(([name]) => name !== NEIGHBOUR);
        await using(site, beside, (client) => client.replace!(NEIGHBOUR, source));
        const said = await using(site, victim, (client) =>
          killHalfWay(
            { site, operator, place },
            line,
            async () => (await read(client).catch(unlessNoZnode)).length > 0,
          ),
        );
        assert.match(said, new RegExp(`from the ${source}`));
        const rest = Number(
          /Made (\d+)/.exec(
            await type(
              `${/interruption: (.*)/.exec(said)![1]!.replace(words['/mnt/backups']!, '/mnt/backups')} --yes`,
            ),
          )?.[1],
        );
        assert.ok(rest > 0 && rest < victim.items.length, `the second run made ${rest} changes`);
        assert.ok(
          isDeepStrictEqual(new Map(await using(site, victim, read)), new Map(victim.items)),
          `the ${victim.store.name} differ`,
        );
        assert.equal(
          new Map(await using(site, beside, (client) => client.readAll([]))).get(NEIGHBOUR),
          source,
        );
        site.plan.say(
          `${victim.items.length} ${victim.store.name} are back from the ${source}, ${rest} of them by the second run`,
        );
      }
    }
  },
};

async function fill(site: Site): Promise<void> {
  const [keys, ...others] = VICTIMS;
  const etcd = etcdClientAt(site.founders[0].addresses, site.access);
  const puts = keys.items.map(([name, value]) => ({ request_put: { key: `${keys.space}/${name}`, value } }));
  const transact = async (): Promise<void> => {
    while (puts.length > 0) await etcd.call(RPC.transaction, { success: puts.splice(-TRANSACTION_PUTS) });
  };
  await Promise.all(Array.from({ length: 16 }, transact)).finally(() => etcd.close());
  for (const victim of [{ ...keys, items: [] }, ...others])
    for (const one of [{ ...victim, space: 'shop', items: [[NEIGHBOUR, 'first'] as const] }, victim])
      await using(site, one, async (client) => {
        await client.prepare?.();
        await forAll(one.items, (item) => client.create(...item));
      });
}

/** Lets the command run in short steps, and kills it once it has written something. Resolves to its output. */
async function killHalfWay(
  { site, operator, place }: { site: Site; operator: Operator; place: Place },
  line: string,
  hasWritten: () => Promise<boolean>,
): Promise<string> {
  const file = join(site.plan.directory, 'undo.pid');
  const ran = operator.attempt(`echo $$ >new.pid; mv new.pid undo.pid; exec ${line} --yes`, place);
  while (!existsSync(file)) await sleep(STEP_MS);
  const id = Number(readFileSync(file, 'utf8'));
  rmSync(file);
  do {
    process.kill(id, 'SIGCONT');
    const early = await Promise.race([ran, sleep(STEP_MS)]);
    assert.equal(early, undefined, `the command has ended: ${early?.stderr}`);
    process.kill(id, 'SIGSTOP');
  } while (!(await hasWritten()));
  process.kill(id, 'SIGKILL');
  return (await ran).stdout;
}

function using<Result>(
  site: Site,
  { store, space }: { store: Store; space: string },
  work: (client: StoreClient) => Promise<Result>,
): Promise<Result> {
  const client = store.open(site.founders[1].addresses, site.access, space);
  return work(client).finally(() => client.close());
}

async function forAll(items: readonly Item[], write: (item: Item) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < items.length; at += WRITES_AT_ONCE)
    await Promise.all(items.slice(at, at + WRITES_AT_ONCE).map(write));
}

/** A few are large enough for a blob. */
function itemsOf(folder: string, count: number): Item[] {
  return Array.from({ length: count }, (_, at) => [
    `${folder}item-${at}`,
    `${at},`.repeat(at < 8 ? 40_000 : 3),
  ]);
}

function unlessNoZnode(error: Error): Item[] {
  if (!error.message.endsWith(`${TREE_ERROR.noNode}`)) throw error;
  return [];
}
