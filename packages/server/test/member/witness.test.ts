/** Two sites and a witness, in one process. The drills `lose-site` and `lose-site-of-two` add PostgreSQL and real losses. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { clientOf } from '../capabilities/consul/consul-client.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { CAPABILITY_CLIENTS } from '../contract/capability-clients.ts';
import { TestCluster, type TestMember } from './test-cluster.ts';

const files = CAPABILITY_CLIENTS['files']!;
const consul = CAPABILITY_CLIENTS['consul']!;

/** For its next start. */
function makeWitness({ config }: TestMember): void {
  const { keys, queues } = config.capabilities;
  const withoutClients = { listenClientUrls: [], advertiseClientUrls: [], capabilities: { keys, queues } };
  Object.assign(config, { ...withoutClients, isWitness: true, leaderRank: 0, accessKeyPassphrases: [] });
}

async function says({ running }: TestMember, line: string, code: number, text: RegExp): Promise<void> {
  await persistently(async () => {
    const ran = await run([`--endpoints=127.0.0.1:${running!.clientPorts[0]}`, ...line.split(' ')]);
    assert.match(ran.stdout + ran.stderr, text);
    assert.equal(ran.code, code);
  });
}

for (const protocol of PROTOCOLS)
  test(`a witness votes, holds no blobs, and gets no clients, on ${protocol}`, {
    timeout: 180_000,
  }, async (t) => {
    const options = { ...files.options, ...consul.options, metricsUrls: ['http://127.0.0.1:0'] };
    const cluster = await TestCluster.create(t, { ...options, protocol, electionTimeoutMs: 1_000 });
    const [m1, m2, witness] = cluster.members as [TestMember, TestMember, TestMember];
    Object.assign(m1.config, { zone: 'east' });
    Object.assign(m2.config, { zone: 'west' });
    makeWitness(witness);
    await cluster.startAll();
    await persistently(() => files.write(m1, 'thing'));

    await says(m1, 'health --wait', 0, /^Healthy.*loss of 1 member[\s\S]*^files +m[12] +3 of 3/m);
    await says(
      m1,
      'health',
      0,
      /^Healthy.*1 member\. Uploads of files above 4 KiB stop if a site is lost.*\n\nGROUP/,
    );
    await says(m1, 'health -w json', 0, /"name":"m2","zone":"west".*"name":"m3","isWitness":true/);
    await says(m1, 'health --without m3', 0, /^Yes/);
    await says(m1, 'health --without m2', 1, /Files could not be written/);
    await says(m1, 'files health', 0, /m3.*no files/);
    await says(m1, 'top --once --interval 100ms', 0, /^m3 +witness/m);
    assert.ok(!existsSync(join(witness.config.dataDirectory, 'groups/files-blobs')));
    assert.equal(
      (await fetch(`http://127.0.0.1:${witness.running!.metricsPorts[0]}/health/cluster`)).status,
      200,
    );
    assert.equal(JSON.parse((await clientOf(m1).send('/v1/status/peers')).text).length, 3);

    await cluster.stop(m2);
    await persistently(() => files.read(m1, 'thing'));
    await persistently(() => assert.rejects(files.write(m1, 'other'), /a witness holds none/));
    await says(
      m1,
      'health',
      1,
      /cannot be written .*copies at 2 members, and 1 .* reached.*\n +Start or replace/,
    );
    await says(m1, 'user add ada:secret', 0, /ada/);
    await says(m1, 'access-key add ada', 0, /AWS_ACCESS_KEY_ID/);
    await says(m1, 'health', 1, /^Failing(?!.*cannot decrypt).*^0 +m1 +2 of 3/ms);
    makeWitness(m2);
    await assert.rejects(cluster.start(m2), /cannot become a witness, because it has copies of files/);
  });
