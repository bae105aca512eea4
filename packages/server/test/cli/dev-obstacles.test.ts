/** `synod dev` refuses options that do not fit its existing data, before it starts a member. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { portOf } from '@synod/network/sockets/socket-url.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { devObstacle } from '../../src/cli/dev/dev-obstacles.ts';
import { memberSpecs } from '../../src/cli/dev/dev-options.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { freeBasePort } from './synod-process.ts';

const LIMIT = { timeout: 300_000 };

async function obstacle(dataDir: string, members: number) {
  const options = {
    members,
    basePort: await freeBasePort(members),
    dataDir,
    consensus: 'raft',
    restart: true,
  } as const;
  return devObstacle(memberSpecs(options), options);
}

for (const protocol of PROTOCOLS)
  test(
    `refuses other ports or members than the data was created with, and names the right ones, on ${protocol}`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.started(t, { size: 2, protocol });
      await Promise.all(cluster.members.map((member) => cluster.stop(member)));
      const dataDir = dirname(cluster.members[0]!.config.dataDirectory);
      const first = Math.min(...cluster.members.map(({ config }) => portOf(config.advertisePeerUrls[0]!)));
      const expected = {
        message: `the data in ${dataDir} was made with --members 2 --base-port ${first - 1}. Start with these, or give another --data-dir.`,
        exitCode: 2,
      };
      assert.deepEqual(await obstacle(dataDir, 2), expected);
      assert.deepEqual(await obstacle(dataDir, 1), expected);
    },
  );

test('accepts any port for a single member, and for members that never met', LIMIT, async (t) => {
  const lone = await TestCluster.started(t, { size: 1 });
  await lone.stop(lone.members[0]!);
  assert.equal(await obstacle(dirname(lone.members[0]!.config.dataDirectory), 1), undefined);

  const three = await TestCluster.create(t, { size: 3 });
  const [member] = three.members;
  await three.start(member!);
  await three.stop(member!);
  assert.equal(await obstacle(dirname(member!.config.dataDirectory), 3), undefined);
});

test('accepts any options without data', LIMIT, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-dev-'));
  t.after(() => rmSync(directory, { recursive: true }));
  assert.equal(await obstacle(join(directory, 'new'), 2), undefined);
});
