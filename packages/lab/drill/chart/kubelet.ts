/** Stands in for the scheduler and the kubelets of all nodes. It knows nothing of Synod but its images. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Missing, PodInputs } from './pod-inputs.ts';
import type { Service } from './pod-network.ts';
import type { Pod } from './pod-spec.ts';
import { type PodParts, RunningPod } from './running-pod.ts';

const NODE_COUNT = 9;
const ZONES = ['a', 'b', 'c'];
const POLL_MS = 300;

export class Kubelet {
  /** By the pod's id. */
  readonly pods = new Map<string, RunningPod>();
  private readonly around: PodParts;
  /** By the pod's path. A pod returns to its node, as its volume would demand. */
  private readonly nodes = new Map<string, string>();
  /** The last status that was sent, by the pod's id. */
  private readonly reported = new Map<string, string>();

  constructor(around: PodParts) {
    this.around = around;
  }

  /** Never resolves. */
  async run(): Promise<never> {
    for (let at = 0; at < NODE_COUNT; at++) {
      const name = `node-${at}`;
      const zone = `zone-${ZONES[at % ZONES.length]}`;
      const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': zone };
      await this.around.plane.call('POST /api/v1/nodes', { metadata: { name, labels } });
    }
    for (; ; await sleep(POLL_MS)) await this.synchronize().catch(this.around.onFault);
  }

  private async synchronize(): Promise<void> {
    const { plane, network } = this.around;
    const pods = await plane.list<Pod>('pods');
    const gone = [...this.pods].filter(([id]) => !pods.some(({ metadata }) => metadata.uid === id));
    await Promise.all(gone.map(([, running]) => running.kill()));
    for (const [id, { address }] of gone) {
      network.disconnect(address);
      this.pods.delete(id);
    }
    for (const pod of pods) await (pod.spec.nodeName === undefined ? this.schedule(pod) : this.tend(pod));
    network.publish(await plane.list<Service>('services'), [...this.pods.values()]);
  }

  private async schedule(pod: Pod): Promise<void> {
    const { plane, directory } = this.around;
    try {
      for (const { persistentVolumeClaim: claim } of pod.spec.volumes ?? [])
        if (claim) await new PodInputs(plane, pod, directory).claimId(claim.claimName);
    } catch (error) {
      if (!(error instanceof Missing)) throw error;
      // The change also wakes the StatefulSet's controller, which then creates a missing claim.
      return this.report(pod, { message: error.message });
    }
    const path = pathOf(pod);
    if (!this.nodes.has(path)) this.nodes.set(path, `node-${this.nodes.size % NODE_COUNT}`);
    const { name, uid } = pod.metadata;
    await plane.call(`POST ${path}/binding`, {
      metadata: { name, uid },
      target: { name: this.nodes.get(path) },
    });
  }

  private async tend(pod: Pod): Promise<void> {
    const { plane, onFault } = this.around;
    const { uid, deletionGracePeriodSeconds: graceSeconds } = pod.metadata;
    const running = this.pods.get(uid) ?? new RunningPod(pod, this.around);
    this.pods.set(uid, running);
    if (graceSeconds !== undefined && !running.isTerminating)
      running
        .terminate(graceSeconds)
        .then(() => plane.call(`DELETE ${pathOf(pod)}`, { gracePeriodSeconds: 0, preconditions: { uid } }))
        .catch(onFault);
    await this.report(pod, { ...running.status, message: null }, running.isReady);
  }

  private async report(pod: Pod, status: object, isReady = false): Promise<void> {
    const { uid } = pod.metadata;
    if (this.reported.get(uid) === JSON.stringify(status)) return;
    const conditions = [
      { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date() },
    ];
    await this.around.plane.call(`PATCH ${pathOf(pod)}/status`, {
      metadata: { uid },
      status: { ...status, conditions },
    });
    this.reported.set(uid, JSON.stringify(status));
  }
}

function pathOf({ metadata }: Pod): string {
  return `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
}
