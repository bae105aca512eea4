/** What happens to the chart's release in the drill. See docs/internals/drill.md. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import { DEAD_LETTERS } from '../../harness/stores/messages.ts';
import { pausesOf } from '../site.ts';
import { nameOf, Release, type ReleasePlan } from './release.ts';

/** So long pod 0 stays empty and alone. */
const ALONE_MS = 40_000;
const UNINSTALL_MS_MAX = 60_000;
const BACKUPS_CLAIM = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: 'backups' },
  spec: { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } } },
};

/** Each leaves the cluster settled. */
const STEPS: Readonly<Record<string, (release: Release) => Promise<void>>> = {
  install,
  'grow to five': (release) => resize(release, 5),
  'shrink to three': (release) => resize(release, 3),
  upgrade: (release) => roll(release, { image: { tag: 'next' } }),
  'all addresses change': changeAddresses,
  'pod 0 loses its volume': loseFirstVolume,
  'a removed member returns': returnRemoved,
  'uninstall and restore': restore,
};

export async function drillChart(plan: ReleasePlan): Promise<void> {
  const release = new Release(plan);
  for (const [title, step] of Object.entries(STEPS)) {
    plan.say(`== ${title}`);
    await step(release);
    await release.verify();
    plan.say(`longest pause: ${pausesOf(release.load)}`);
    for (const writer of release.load.writers) writer.pauseMsMax = 0;
  }
}

async function install(release: Release): Promise<void> {
  // No pod can start, so Kubernetes gives the correction to only one.
  await release.helm('install', { replicas: 3, existingSecret: 'mistyped' });
  await until('the pods exist', () => release.pods.length === 3);
  await release.helm('upgrade', { existingSecret: '' });
  await release.settle(3);
  await release.startLoad();
}

async function resize(release: Release, replicas: number): Promise<void> {
  const staying = release.pods.slice(0, replicas);
  await release.helm('upgrade', { replicas });
  await release.settle(replicas);
  assert.ok(
    staying.every((pod) => release.pods.includes(pod)),
    'a change of replicas has replaced a pod',
  );
}

/** An upgrade that replaces every pod. */
async function roll(release: Release, changes: object): Promise<void> {
  const [before, secrets] = [release.pods, await release.secrets()];
  let readyCountMin = before.length;
  const watching = setInterval(() => {
    readyCountMin = Math.min(readyCountMin, release.pods.filter(({ isReady }) => isReady).length);
  }, 20);
  await release.helm('upgrade', changes);
  await release.settle(before.length);
  clearInterval(watching);
  assert.ok(!before.some((pod) => release.pods.includes(pod)), 'a pod was not replaced');
  assert.equal(before.length - readyCountMin, 1, 'the most pods that were down at once');
  assert.deepEqual(await release.secrets(), secrets);
}

async function changeAddresses(release: Release): Promise<void> {
  const before = release.pods;
  await Promise.all(before.map((pod) => pod.kill()));
  await release.kubectl('delete pods --all --force');
  for (const old of before) assert.notEqual((await release.successorOf(old)).address, old.address);
  await release.settle(before.length);
}

async function loseFirstVolume(release: Release): Promise<void> {
  const { network, say } = release.plan;
  const [old, secrets] = [release.pods[0]!, await release.secrets()];
  network.cutOff.add(nameOf(old));
  await old.kill();
  await release.kubectl('delete pvc data-synod-0 --wait=false');
  await release.kubectl('delete pod synod-0 --force');
  const pod = await release.successorOf(old);
  // Only time can show that it does nothing.
  for (const endMs = performance.now() + ALONE_MS; performance.now() < endMs; await sleep(100))
    assert.ok(!pod.isReady, 'pod 0 is ready, although it is empty and alone');
  assert.equal(await release.exec(pod, 'find /var/lib/synod -name admin.env -o -name cluster.key'), '');
  assert.deepEqual(await release.secrets(), secrets);
  await release.work();
  say('pod 0 has founded nothing, and now reaches the others');
  network.heal(nameOf(pod));
  await release.settle(3);
}

async function returnRemoved(release: Release): Promise<void> {
  await release.kubectl('get pvc data-synod-3');
  await release.kubectl('scale statefulset synod --replicas=4');
  await release.settle(4);
}

async function restore(release: Release): Promise<void> {
  const sinceMs = performance.now();
  await release.kubectl('create --filename=-', JSON.stringify(BACKUPS_CLAIM));
  await roll(release, { replicas: 4, backups: { existingClaim: 'backups', target: '/mnt/backups' } });
  await release.untilBackedUp();
  await release.work();

  release.plan.say('$ helm uninstall');
  await release.plan.plane.helm('uninstall synod');
  await until('all pods have ended', () => release.pods.length === 0, { withinMs: UNINSTALL_MS_MAX });
  await release.load.stop();
  await release.kubectl('delete pvc --selector=app.kubernetes.io/instance=synod');

  release.clusterId = undefined;
  await release.helm('install', { replicas: 3, restore: { target: '/mnt/backups' } });
  await release.settle(3);
  await release.compare(undefined, (store) => ({ sinceMs, isEndOfLog: store !== DEAD_LETTERS }));
}
