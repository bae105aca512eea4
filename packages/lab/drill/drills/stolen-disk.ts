/** The drill of docs/operate/secrets.md. The load runs as an application, and everything on the lost disk is tried before and after. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import { postgresUrl } from '../../harness/stores/rows.ts';
import { Section } from '../manual.ts';
import { OldDisk } from '../old-disk.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { ALL_STORES, accessIn, init, joinEmpty } from './managed.ts';

export const STOLEN_DISK: Drill = {
  init: initWithApplication,
  configure({ founders }) {
    // Child processes must learn the new key too.
    founders[1].settings['workers'] = '1';
  },
  async run(site, operator) {
    const { load, plan } = site;
    const [on, , lost] = site.founders;
    const section = new Section('secrets', 'Rotate');
    const copy = join(plan.directory, 'old-disk');
    await lost.stop();
    cpSync(lost.dataDir, copy, { recursive: true, filter: (path) => !path.endsWith('/groups') });
    await lost.destroy();
    await site.work();
    const disk = new OldDisk(copy, [accessIn(join(copy, 'admin.env')), { ...site.access }]);
    const expectAccepted = async (...owners: string[]): Promise<void> => {
      const outcomes = (await Promise.all(site.serving.map((machine) => disk.tryAt(machine)))).flat();
      const wrong = outcomes.filter(
        ({ owner, refusal }) => owners.includes(owner) !== (refusal === undefined),
      );
      assert.deepEqual(wrong, []);
      plan.say(
        `the old disk is accepted in ${outcomes.filter(({ refusal }) => !refusal).length} of ${outcomes.length} tries`,
      );
    };
    await expectAccepted('member', 'root', 'shop');

    assert.match(
      await operator.follow(section.block('secrets rotate'), { on }),
      /absent member m3.*user shop, key SYNL/s,
    );
    assert.match(
      (await operator.attempt('synod health', { on })).stdout,
      /rotation of secrets is unfinished/,
    );
    await expectAccepted('shop');
    await site.work();
    await joinEmpty(lost, operator);

    await operator.follow(section.block('user credentials'), { on });
    await load.stop();
    Object.assign(site.access, accessIn(join(plan.directory, 'shop-new.env')));
    for (const writer of load.writers) writer.lastError = undefined;
    const writeCount = (): number =>
      load.writers.reduce((sum, { ledger }) => sum + ledger.acknowledgedCount, 0);
    const countBefore = writeCount();
    await site.work();
    await expectAccepted('shop');

    await operator.follow(section.block('secrets finish'), { on });
    await expectAccepted();
    await site.work();
    for (const { store, lastError: cause } of load.writers)
      if (cause !== undefined) throw new Error(`a write of ${store.name} has failed`, { cause });
    plan.say(`no failure in ${writeCount() - countBefore} writes with new credentials`);
  },
};

export async function initWithApplication(site: Site, operator: Operator): Promise<void> {
  const [on] = site.founders;
  await init(site, operator, { stores: [] });
  await operator.follow(
    [
      'synod role add shop',
      "synod role grant-permission shop readwrite --prefix ''",
      "synod role grant-permission shop readwrite --prefix '//'",
      'synod user add shop --no-password',
      'synod user grant-role shop shop',
      // The file after the rotation must get this generation by itself.
      'synod user credentials shop --password-generation 20',
    ],
    { on },
  );
  const sql = await connectTo(databaseUrl({ url: postgresUrl([on.addresses], site.access) }));
  site.access = accessIn(join(site.plan.directory, 'shop.env'));
  await sql.query(`create role shop login password '${site.access.postgresPassword}'`);
  await sql.query('create database shop owner shop');
  sql.close();
  await site.startLoad(ALL_STORES);
}
