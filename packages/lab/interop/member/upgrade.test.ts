/** Upgrades a cluster of each earlier release one member at a time, under load and without loss. */
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SHIPPED_MODULES } from '@synod/coordination';
import { Cluster } from '../../harness/cluster.ts';
import { EARLIER_RELEASES, earlierRelease } from '../../harness/earlier-release.ts';
import { MemberProcess } from '../../harness/member-process.ts';
import { target } from '../../harness/target.ts';
import { expectNothingLost } from '../keys/nothing-lost.ts';
import { Writer } from '../keys/writer.ts';

const IN_FLIGHT = 20;
/** Between two upgrades: old and new members work together meanwhile. */
const MIXED_MS = 1_500;

for (const [version, commit] of Object.entries(EARLIER_RELEASES))
  test(`upgrades a cluster of version ${version} one member at a time, under load`, {
    skip: target.name === 'etcd' && 'it is about releases of Synod',
  }, async (context) => {
    const release = earlierRelease(commit);
    context.after(() => rmSync(release.directory, { recursive: true, force: true }));
    const cluster = await Cluster.start({ target: release.target });
    context.after(() => cluster.destroy());
    const writer = new Writer(cluster.members, { prefix: 'upgrade/', inFlight: IN_FLIGHT });
    context.after(() => writer.stop());
    await writer.nextAcknowledged();
    if (version !== '1') await cluster.untilVersion(Number(version));
    for (const [place, old] of [...cluster.members.entries()]) {
      await old.stop();
      const upgraded = new MemberProcess({ ...old.options, target });
      cluster.members[place] = upgraded;
      await upgraded.start();
      await writer.nextAcknowledged();
      await sleep(MIXED_MS);
    }
    await cluster.untilVersion(SHIPPED_MODULES.version);
    await writer.stop();
    await cluster.leader();
    await expectNothingLost(cluster.members, writer, 2);
  });
