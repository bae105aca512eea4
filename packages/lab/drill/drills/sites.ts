/** The drills of docs/operate/sites.md. */
import assert from 'node:assert/strict';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import { FILES } from '../../harness/stores/files.ts';
import { postgresUrl } from '../../harness/stores/rows.ts';
import type { Machine } from '../machine.ts';
import { Section } from '../manual.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { startEmpty, untilHealthy } from './members.ts';

/** Each begins a new segment of 16 MiB, so together they make a new base copy due. */
const WAL_SWITCHES = 10;

export const LOSE_SITE: Drill = {
  zones: ['east', 'west', 'witness'],
  async run(site, operator) {
    const [lost] = site.founders;
    await loseAhead(lost, site);
    await replaceSite([lost], operator);
  },
};

export const LOSE_EACH_SITE: Drill = {
  ...LOSE_SITE,
  async run(site, operator) {
    for (const lost of site.serving) {
      await loseAhead(lost, site);
      await replaceSite([lost], operator);
    }
  },
};

/** 2+2+1. Each site in turn is destroyed under load. In the end the witness becomes an ordinary member. */
export const LOSE_SITE_OF_TWO: Drill = {
  zones: ['east', 'east', 'west', 'west', 'witness'],
  async run(site, operator) {
    const witness = site.founders.at(-1)!;
    await switchWal(site);
    await witness.untilLogged('fetched a new base copy of PostgreSQL');
    for (const zone of ['east', 'west']) {
      const lost = site.founders.filter(({ settings }) => settings['zone'] === zone);
      await site.work();
      await Promise.all(lost.map((machine) => machine.destroy()));
      await upload(site.serving[0]!, site);
      await site.verify();
      await replaceSite(lost, operator);
    }
    await witness.stop();
    Object.assign(witness.settings, { witness: 'false', zone: 'north' });
    await witness.start();
    await untilHealthy(witness, operator);
    const { stdout } = await operator.attempt(`synod postgres hand-over ${witness.name}`, { on: witness });
    assert.match(stdout, /is the primary/);
  },
};

/** 1+1+1. A site is destroyed while only it and the witness have the last writes. */
export async function loseAhead(lost: Machine, site: Site): Promise<void> {
  const survivor = site.serving.find((machine) => machine !== lost)!;
  await survivor.kill();
  await site.work();
  await expectNoUploads(lost, site);
  await lost.destroy();
  await site.load.stop();
  await survivor.start();
  await site.compare(survivor);
  site.load.start();
}

async function replaceSite(lost: readonly Machine[], operator: Operator): Promise<void> {
  const section = new Section('sites', 'When a site is lost');
  for (const on of lost) await operator.follow(section.block('member remove'), { on });
  for (const on of lost) {
    await operator.follow(section.block('member add'), { on, as: 'm1' });
    await startEmpty(on, operator);
  }
  await untilHealthy(lost[0]!, operator);
}

/** Resolves when a file of 100 kB is stored. */
function upload(at: Machine, site: Site): Promise<void> {
  const writer = site.load.writers.find(({ store }) => store === FILES)!;
  const [name, value] = [`large-${at.name}`, 'x'.repeat(100_000)];
  return writer.persistently(
    'uploaded',
    (client) => writer.ledger.record(name, value, () => client.create(name, value)),
    at.addresses,
  );
}

async function expectNoUploads(at: Machine, { access }: Site): Promise<void> {
  const client = FILES.open(at.addresses, access, 'load');
  await assert.rejects(client.create('refused', 'x'.repeat(100_000)), /a witness holds none/);
  client.close();
}

async function switchWal({ serving, access }: Site): Promise<void> {
  const connection = await connectTo(databaseUrl({ url: postgresUrl([serving[0]!.addresses], access) }));
  for (let count = 0; count < WAL_SWITCHES; count++)
    await connection.query('select pg_current_xact_id(), pg_switch_wal()');
  connection.close();
}
