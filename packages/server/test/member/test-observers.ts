/** Starts the observers of a test cluster. */
import assert from 'node:assert/strict';
import { until } from '@synod/network/test/until.ts';
import { PATIENT, type TestCluster, type TestMember } from './test-cluster.ts';

export async function started(cluster: TestCluster, member: TestMember): Promise<TestMember> {
  const { ready, failed } = await cluster.start(member, PATIENT);
  assert.equal(await Promise.race([ready, failed]), undefined);
  return member;
}

export async function observing(cluster: TestCluster, ...place: Parameters<TestCluster['observer']>) {
  return await started(cluster, await cluster.observer(...place));
}

export async function gauge({ running }: TestMember, name: string): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${running!.clientPorts[0]}/metrics`)).text();
  return Number(
    page
      .split('\n')
      .find((line) => line.startsWith(`${name} `))!
      .split(' ')[1],
  );
}

export async function parentAndLeaf(cluster: TestCluster) {
  const parent = await observing(cluster, 'parent', { zone: 'far' });
  const leaf = await observing(cluster, 'leaf', { zone: 'far', listenPeerUrls: [] });
  // On a slow machine the first search settles for a member, and the leaf may stay there. A start searches anew.
  await until(async () => {
    if ((await gauge(leaf, 'synod_observer_level')) === 2) return true;
    await cluster.stop(leaf);
    await started(cluster, leaf);
    return false;
  });
  return { parent, leaf };
}
