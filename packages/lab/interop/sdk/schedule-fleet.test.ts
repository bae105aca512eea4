/** A schedule that three processes share in real time, with a run every second, while leaders of their cluster are killed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@synod/sdk';
import { checkFleet } from '@synod/sdk/test/schedule-fleet.ts';
import { sharedCluster } from '../../harness/shared-cluster.ts';

const RUNS = 30;
const KILLS = 3;
const GRACE_MS = 500;
/** How long the cluster has no majority at the end. Several runs are due in this time, and most of them are missed. */
const OUTAGE_MS = 4_000;

const cluster = sharedCluster();

async function killLeader(): Promise<void> {
  const leader = await cluster().leader();
  await leader.kill();
  await leader.start();
}

async function killMajority(): Promise<void> {
  const members = [await cluster().leader(), await cluster().follower()];
  await Promise.all(members.map((member) => member.kill()));
  await sleep(OUTAGE_MS);
  await Promise.all(members.map((member) => member.start()));
}

test(`${RUNS} runs while leaders are killed: each happens once, or is recorded as missed`, async (context) => {
  const { endpoints } = cluster();
  const synod = await connect(endpoints);
  context.after(() => synod.close());
  const missed = await checkFleet(context, {
    endpoints,
    synod,
    runs: RUNS,
    graceMs: GRACE_MS,
    disturbances: [...Array.from({ length: KILLS }, () => killLeader), killMajority],
  });
  context.diagnostic(`${missed} runs were missed`);
  assert.ok(missed > 0);
});
