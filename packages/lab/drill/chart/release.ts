/** The chart's release `synod`, and the applications that use it all the time. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually, until } from '@synod/network/test/until.ts';
import { type Addresses, SERVED } from '../../harness/everything-on.ts';
import type { AllowedLoss } from '../../harness/stores/ledger.ts';
import { Load } from '../../harness/stores/load.ts';
import type { Store } from '../../harness/stores/store.ts';
import { ALL_STORES, accessIn } from '../drills/managed.ts';
import { MANAGED_PORTS } from '../machine.ts';
import { assertRight, countsOf, WRITES_BETWEEN_STEPS } from '../site.ts';
import { CHART, type ControlPlane, NAMESPACE } from './control-plane.ts';
import type { Kubelet } from './kubelet.ts';
import type { PodNetwork } from './pod-network.ts';
import type { RunningPod } from './running-pod.ts';

export interface ReleasePlan {
  readonly plane: ControlPlane;
  readonly kubelet: Kubelet;
  readonly network: PodNetwork;
  readonly protocol: string;
  readonly directory: string;
  say(line: string): void;
}

export const PATIENCE = { withinMs: 300_000, everyMs: 500 };
const UNINSTALL_MS_MAX = 60_000;
const SERVICE = `synod.${NAMESPACE}.svc`;
/** It has no name in the image. */
const USER_ID = 1_000_770_000;

export class Release {
  readonly plan: ReleasePlan;
  load!: Load;
  /** Undefined before the first check, and after a restore. */
  clusterId: string | undefined;
  readonly podSecurityContext = { runAsUser: USER_ID, runAsGroup: 0, fsGroup: USER_ID };
  private readonly values: object;

  constructor(plan: ReleasePlan) {
    this.plan = plan;
    this.values = {
      protocol: plan.protocol,
      capabilities: ['postgres', 'queues', 'files', 'zookeeper'],
      settings: { 'files-reserve-bytes': 0 },
      zones: { enabled: true },
      podSecurityContext: this.podSecurityContext,
    };
  }

  get pods(): RunningPod[] {
    return [...this.plan.kubelet.pods.values()].sort((a, b) => nameOf(a).localeCompare(nameOf(b)));
  }

  /** The changes stay for later calls. */
  helm(verb: 'install' | 'upgrade', changes: object = {}): Promise<string> {
    this.plan.say(`$ helm ${verb} ${JSON.stringify(changes)}`);
    const values = JSON.stringify(Object.assign(this.values, changes));
    return this.plan.plane.helm(`${verb} synod ${CHART} --values=-`, values);
  }

  kubectl(line: string, input?: string): Promise<string> {
    this.plan.say(`$ kubectl ${line}`);
    return this.plan.plane.kubectl(line, input);
  }

  /** As `kubectl exec`. */
  async exec(pod: RunningPod, line: string | readonly string[]): Promise<string> {
    const words = typeof line === 'string' ? line.split(' ') : line;
    const running = promisify(execFile)(`${pod.files}.exec`, words, { timeout: PATIENCE.withinMs });
    const { stdout, stderr } = await running;
    const entry = `${new Date().toISOString()} ${nameOf(pod)}$ ${words.join(' ')}\n${stderr}${stdout}\n`;
    appendFileSync(join(this.plan.directory, 'commands.log'), entry);
    return stdout;
  }

  /** The data of both Secrets, by their names. */
  async secrets(): Promise<Record<string, Record<string, string>>> {
    const { items } = JSON.parse(
      await this.plan.plane.kubectl('get secret synod-admin synod-key --output=json'),
    );
    return { admin: items[0].data ?? {}, key: items[1].data ?? {} };
  }

  /** The load keeps the credentials that the Secret has now. */
  async startLoad(): Promise<void> {
    const isFilled = async () => (await this.secrets())['admin']!['admin.env'] !== undefined;
    await until('the Secret has the credentials', isFilled);
    const { admin } = await this.secrets();
    const [file, ca] = ['admin.env', 'ca.crt'].map((key) => {
      writeFileSync(join(this.plan.directory, key), Buffer.from(admin![key]!, 'base64'), { mode: 0o600 });
      return join(this.plan.directory, key);
    });
    this.load = new Load({
      access: { ...accessIn(file!), tls: { ca: ca! } },
      pauseMs: 100,
      members: () =>
        this.pods.filter((pod) => pod.isReady && !pod.isTerminating).map((pod) => addressesAt(hostOf(pod))),
    });
    await this.load.add(ALL_STORES);
  }

  /** Waits until exactly these pods run the newest template, are healthy, and are the cluster's voters. */
  async settle(replicas: number): Promise<void> {
    const names = Array.from({ length: replicas }, (_, at) => `synod-${at}`);
    await this.kubectl(`rollout status statefulset/synod --timeout=${PATIENCE.withinMs}ms`);
    const isSettled = () =>
      this.pods.map(nameOf).join() === names.join() &&
      this.pods.every((pod) => pod.isReady && !pod.isTerminating);
    await until(`exactly ${names} are ready`, isSettled, PATIENCE);
    await this.exec(this.pods[0]!, 'synod health --wait');
    for (const pod of this.pods) {
      const list = await this.exec(pod, 'synod member list --write-out=json');
      const members: { name: string; isLearner?: boolean }[] = JSON.parse(list).members;
      const voters = members.map(({ name, isLearner }) => (isLearner ? `${name}, a learner` : name));
      assert.deepEqual(voters.sort(), names, `the members that ${nameOf(pod)} lists`);
      // The number has 64 bits.
      const clusterId = /"cluster_id":\s*"?(\d+)/.exec(list)![1]!;
      this.clusterId ??= clusterId;
      assert.equal(clusterId, this.clusterId, `the cluster id of ${nameOf(pod)}`);
    }
    this.plan.say(`${replicas} members are healthy`);
  }

  /** An upgrade that replaces every pod. */
  async roll(changes: object): Promise<void> {
    const [before, secrets] = [this.pods, await this.secrets()];
    let readyCountMin = before.length;
    const watching = setInterval(() => {
      readyCountMin = Math.min(readyCountMin, this.pods.filter(({ isReady }) => isReady).length);
    }, 20);
    await this.helm('upgrade', changes);
    await this.settle(before.length);
    clearInterval(watching);
    assert.ok(!before.some((pod) => this.pods.includes(pod)), 'a pod was not replaced');
    assert.equal(before.length - readyCountMin, 1, 'the most pods that were down at once');
    assert.deepEqual(await this.secrets(), secrets);
  }

  /** Also stops the load, and deletes the members' volumes. */
  async uninstall(): Promise<void> {
    this.plan.say('$ helm uninstall');
    await this.plan.plane.helm('uninstall synod');
    await until('all pods have ended', () => this.pods.length === 0, { withinMs: UNINSTALL_MS_MAX });
    await this.load.stop();
    await this.kubectl('delete pvc --selector=app.kubernetes.io/instance=synod');
    this.clusterId = undefined;
  }

  /** Resolves when every store has acknowledged some more writes. The load goes on. */
  async work(): Promise<void> {
    this.load.start();
    await this.load.progress(WRITES_BETWEEN_STEPS);
  }

  /** Checks that everything is served, and that each member has all that was acknowledged. */
  async verify(): Promise<void> {
    await this.work();
    await this.load.stop();
    for (const pod of this.pods) await this.compare(hostOf(pod));
    await this.compare();
    this.load.start();
  }

  /** The load must be stopped. */
  async compare(host = SERVICE, lossOf?: (store: Store) => AllowedLoss): Promise<void> {
    const results = await this.load.compare(lossOf, addressesAt(host));
    this.plan.say(`compared at ${host.split('.')[0]}: ${countsOf(results)}`);
    assertRight(results);
  }

  /** Waits for the pod that replaces this one. */
  successorOf(old: RunningPod): Promise<RunningPod> {
    const successor = () => this.pods.find((pod) => pod !== old && nameOf(pod) === nameOf(old));
    return until(`${nameOf(old)} is replaced`, successor, PATIENCE);
  }

  untilBackedUp(): Promise<string> {
    const verify = () => this.exec(this.pods[0]!, 'synod backup verify /mnt/backups');
    return eventually('the schedule has made a backup', verify, { ...PATIENCE, everyMs: 3_000 });
  }
}

export function nameOf({ pod }: RunningPod): string {
  return pod.metadata.name;
}

function hostOf(pod: RunningPod): string {
  return `${nameOf(pod)}.synod-peers.${NAMESPACE}.svc`;
}

function addressesAt(host: string): Addresses {
  return Object.fromEntries(SERVED.map((name) => [name, `${host}:${MANAGED_PORTS[name]}`])) as Addresses;
}
