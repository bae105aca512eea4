/** The drill of "Settings" in docs/operate/cluster.md. */
import assert from 'node:assert/strict';
import { READY_LINE } from '../../harness/member-process.ts';
import { UPLOAD_EVENTS } from '../../harness/stores/fan-out.ts';
import { FILES } from '../../harness/stores/files.ts';
import { WebClient } from '../../harness/stores/web-client.ts';
import { Section } from '../manual.ts';
import type { Drill } from './drill.ts';
import { ALL_STORES, init } from './managed.ts';
import { untilHealthy } from './members.ts';

const OF_FILES = [FILES, UPLOAD_EVENTS];
const RESTART_LINE = 'restarting with the new settings';
const LOOK_MS = 50;

export const SETTINGS: Drill = {
  init: (site, operator) =>
    init(site, operator, {
      words: { ',files': '' },
      stores: ALL_STORES.filter((store) => !OF_FILES.includes(store)),
    }),
  async run(site, operator) {
    const { founders } = site;
    const [on] = founders;
    const outages = new Set<string>();
    const looking = setInterval(() => {
      const down = founders.filter(({ log }) => log.lastIndexOf(RESTART_LINE) > log.lastIndexOf(READY_LINE));
      if (down.length > 0) outages.add(down.map(({ name }) => name).join(' and '));
    }, LOOK_MS);
    const [enable, ...changes] = new Section('cluster', 'Settings').block('synod enable files');
    await operator.follow([enable!], { on });
    await site.load.add(OF_FILES);
    await site.work();
    await operator.follow(changes, { on });
    for (const [setting, cause] of [
      ['shared_buffers=7TB', /taken back.*shared memory/],
      ['shared_preload_libraries=absent', /taken back.*"absent"/],
    ] as const) {
      assert.match(
        (await operator.attempt(`synod config set postgres-settings ${setting}`, { on })).stderr,
        cause,
      );
      await untilHealthy(on, operator);
    }
    clearInterval(looking);
    assert.deepEqual([...outages].sort(), ['m1', 'm2', 'm3'], 'each member must restart alone');

    const shown = await operator.follow([`psql -At -c 'show shared_buffers' -c 'show max_connections'`], {
      on,
    });
    assert.equal(shown, '256MB\n300\n');
    for (const { addresses } of founders) {
      const web = new WebClient(addresses.client, site.access);
      assert.match(
        (await web.send('GET /metrics', {})).text,
        /^etcd_server_quota_backend_bytes 8589934592$/m,
      );
      web.close();
    }
  },
};
