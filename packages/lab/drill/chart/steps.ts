/** What happens to the chart's release in the drill. See docs/internals/drill.md. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import { DEAD_LETTERS } from '../../harness/stores/messages.ts';
import { pausesOf } from '../site.ts';
import { NPM_TAG } from './image.ts';
import { changeModes, killPostgres, leaveNpmBuild, undoDrop, upgradeMajor } from './postgres-steps.ts';
import { nameOf, Release, type ReleasePlan } from './release.ts';

/** So long pod 0 stays empty and alone. */
const ALONE_MS = 40_000;
const BACKUPS_CLAIM = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: 'backups' },
  spec: { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } } },
};

/** Each leaves the cluster settled. */
const STEPS: Readonly<Record<string, (release: Release) => Promise<void>>> = {
  install,
  'from npm’s PostgreSQL to the image’s': leaveNpmBuild,
  'Kubernetes changes the volumes’ modes': changeModes,
  'undo postgres': undoDrop,
  'PostgreSQL is killed': killPostgres,
  'grow to five': (release) => resize(release, 5),
  'shrink to three': (release) => resize(release, 3),
  'all addresses change': changeAddresses,
  'pod 0 loses its volume': loseFirstVolume,
  'a removed member returns': returnRemoved,
  'uninstall and restore': restore,
  'a major upgrade of PostgreSQL': upgradeMajor,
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
  await release.helm('install', { replicas: 3, image: { tag: NPM_TAG }, existingSecret: 'mistyped' });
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
  await release.roll({ replicas: 4, backups: { existingClaim: 'backups', target: '/mnt/backups' } });
  await release.untilBackedUp();
  await release.exec(release.pods[0]!, 'synod backup rehearse /mnt/backups');
  await release.work();

  await release.uninstall();
  await release.helm('install', { replicas: 3, restore: { target: '/mnt/backups' } });
  await release.settle(3);
  await release.compare(undefined, (store) => ({ sinceMs, isEndOfLog: store !== DEAD_LETTERS }));
}
