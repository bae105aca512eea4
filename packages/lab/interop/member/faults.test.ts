/**
 * C4: kills the leader five times during writes, then all members at once. Every acknowledged put must exist on every
 * member with its revision, and revisions must have no gaps.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { target } from '../../harness/target.ts';
import { expectNothingLost } from '../keys/nothing-lost.ts';
import { Writer } from '../keys/writer.ts';

const cluster = sharedCluster();

const IN_FLIGHT = 50;
const KILLS = 5;
/** Between two faults: long enough that the cluster is at its work again. */
const CALM_MS = 1_000;

test(`C4 ${KILLS} leaders killed in turn, then all members at once`, async (context) => {
  const writer = new Writer(cluster().members, { prefix: 'fault/', inFlight: IN_FLIGHT });
  context.after(() => writer.stop());
  await writer.nextAcknowledged();
  const firstRevision = 2;
  const resumedMs: number[] = [];
  for (let kill = 0; kill < KILLS; kill++) {
    await sleep(CALM_MS);
    const leader = await cluster().leader();
    const killedAtMs = performance.now();
    const killed = leader.kill();
    const resumedAtMs = await writer.nextAcknowledged();
    await killed;
    resumedMs.push(Math.round(resumedAtMs - killedAtMs));
    await leader.start();
  }
  context.diagnostic(`writes resumed after ${resumedMs.join(', ')} ms`);

  await sleep(CALM_MS);
  await cluster().killAll();
  const restartedAtMs = performance.now();
  await cluster().startAll();
  await writer.nextAcknowledged();
  const backMs = Math.round(performance.now() - restartedAtMs);
  context.diagnostic(`after all were killed, writes resumed ${backMs} ms from the restart`);
  await sleep(CALM_MS);
  await writer.stop();
  context.diagnostic(
    `${writer.acknowledged.size} puts acknowledged, ${writer.unknownOutcomes} of unknown outcome`,
  );

  await expectNothingLost(cluster().members, writer, firstRevision);
  assert.ok(writer.acknowledged.size > 1_000, 'enough was written to mean something');
  for (const ms of resumedMs) assert.ok(ms <= target.writesResumeMsMax, `resumed after ${ms} ms`);
});
