/** The life of one pod on its node: start, probes, restarts and termination. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync } from 'node:fs';
import { get } from 'node:http';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ContainerPlan, type Mount, RunningContainer } from './container.ts';
import type { ControlPlane } from './control-plane.ts';
import type { Image } from './image.ts';
import { expand, Missing, PodInputs } from './pod-inputs.ts';
import type { PodNetwork } from './pod-network.ts';
import { checkImplemented, type Pod, type Probe } from './pod-spec.ts';

export interface PodParts {
  readonly plane: ControlPlane;
  readonly network: PodNetwork;
  imageOf(reference: string): Image;
  readonly directory: string;
  say(line: string): void;
  /** A container has crashed, failed a probe or outlasted its grace period, or a pod cannot be run. */
  onFault(error: unknown): void;
}

/** As a kubelet's: the first restart comes at once. */
const BACK_OFF_SECONDS = [0, 10, 20, 40, 80, 160, 300];
const VOLUME_REFRESH_MS = 60_000;

export class RunningPod {
  readonly pod: Pod;
  readonly address: string;
  /** See `ContainerPlan`. */
  readonly files: string;
  /** Resolves when the pod was told to end, and has no process left. */
  readonly ended: Promise<void>;
  /** The last result of the readiness probe, also while the pod terminates. */
  isReady = false;
  private readonly around: PodParts;
  private readonly image: Image;
  private readonly inputs: PodInputs;
  private readonly ending = new AbortController();
  private container: RunningContainer | undefined;
  private isKilled = false;
  private restartCount = 0;
  private waitingReason = 'ContainerCreating';

  constructor(pod: Pod, around: PodParts) {
    this.pod = pod;
    this.around = around;
    this.image = around.imageOf(pod.spec.containers[0].image);
    this.inputs = new PodInputs(around.plane, pod, around.directory);
    this.files = join(around.directory, 'pods', pod.metadata.namespace, pod.metadata.name);
    mkdirSync(dirname(this.files), { recursive: true });
    this.address = around.network.connect(pod);
    this.ended = this.keepRunning().catch(around.onFault);
  }

  get isTerminating(): boolean {
    return this.ending.signal.aborted;
  }

  /** For the Pod object, without times. */
  get status() {
    const { name, image } = this.pod.spec.containers[0];
    const state = this.container?.isRunning ? { running: {} } : { waiting: { reason: this.waitingReason } };
    return {
      phase: this.container === undefined ? 'Pending' : 'Running',
      podIP: this.address,
      podIPs: [{ ip: this.address }],
      containerStatuses: [{ name, image, state, ready: this.isReady, restartCount: this.restartCount }],
    };
  }

  async terminate(graceSeconds: number): Promise<void> {
    this.ending.abort();
    this.note('terminates');
    await this.stopContainer(graceSeconds);
    await this.ended;
  }

  /** As if its node had lost power. */
  kill(): Promise<void> {
    this.isKilled = true;
    this.ending.abort();
    this.container?.signal('SIGKILL');
    return this.ended;
  }

  private async keepRunning(): Promise<void> {
    checkImplemented(this.pod);
    const mounts = await this.whenPresent(() => this.mounts());
    void this.refreshVolumes().catch(this.around.onFault);
    for (; mounts !== undefined; this.restartCount++) {
      const plan = await this.whenPresent(() => this.plan(mounts));
      if (plan === undefined || this.isTerminating) return;
      this.note(`starts at ${this.address}`);
      const container = await RunningContainer.start(plan);
      this.container = container;
      if (this.isTerminating) void this.kill();
      void this.watch(container);
      const code = await container.ended;
      this.isReady = false;
      this.note(`has exited with ${code}`);
      if (code !== 0 && !this.isKilled) this.fault(`has exited with ${code}`);
      this.waitingReason = 'CrashLoopBackOff';
      if (!(await this.pause(1_000 * (BACK_OFF_SECONDS[this.restartCount] ?? 300)))) return;
    }
  }

  /** Resolves to undefined if the pod terminates first. */
  private async whenPresent<Result>(read: () => Promise<Result>): Promise<Result | undefined> {
    do {
      try {
        return await read();
      } catch (error) {
        if (!(error instanceof Missing)) throw error;
        if (this.waitingReason !== error.message) this.note(`waits: ${error.message}`);
        this.waitingReason = error.message;
      }
    } while (await this.pause(1_000));
    return undefined;
  }

  private async mounts(): Promise<Mount[]> {
    const { containers, volumes = [] } = this.pod.spec;
    const { image } = this;
    const { network } = this.around;
    const mounts: Mount[] = Object.entries({ ...image.mounts, ...network.resolverFiles }).map(
      ([target, source]) => ({ source, target }),
    );
    for (const { name, mountPath, readOnly } of containers[0].volumeMounts ?? []) {
      const volume = volumes.find((one) => one.name === name)!;
      const isWritable = !(readOnly || volume.secret || volume.projected);
      mounts.push({ source: await this.inputs.mount(volume), target: mountPath, isWritable });
    }
    return mounts.sort((a, b) => a.target.length - b.target.length);
  }

  private async refreshVolumes(): Promise<void> {
    while (await this.pause(VOLUME_REFRESH_MS))
      for (const volume of this.pod.spec.volumes ?? [])
        if (volume.secret || volume.projected) await this.whenPresent(() => this.inputs.mount(volume));
  }

  private async plan(mounts: readonly Mount[]): Promise<ContainerPlan> {
    const { metadata, spec } = this.pod;
    const { image } = this;
    const { network } = this.around;
    const { command = image.entrypoint, args = [], securityContext } = spec.containers[0];
    const { runAsUser = image.userId, runAsGroup, fsGroup } = { ...spec.securityContext, ...securityContext };
    // A user that the image does not know is in root's group.
    const groupId = runAsGroup ?? (runAsUser === image.userId ? runAsUser : 0);
    const hostname = spec.hostname ?? metadata.name;
    const variables = await this.inputs.variables(this.address);
    return {
      network: network.nameOf(this.address),
      hostname,
      mounts,
      userId: runAsUser,
      groupIds: [groupId, fsGroup ?? groupId],
      variables: { HOME: '/', HOSTNAME: hostname, ...image.variables, ...variables },
      workingDirectory: image.workingDirectory,
      command: [...command, ...args].map((word) => expand(word, variables)),
      files: this.files,
    };
  }

  private async watch(container: RunningContainer): Promise<void> {
    const { startupProbe, livenessProbe, readinessProbe } = this.pod.spec.containers[0];
    const restart = async (kind: string): Promise<void> => {
      if (this.isTerminating) return;
      this.fault(`has failed its ${kind} probe`);
      const probe = kind === 'liveness' ? livenessProbe : startupProbe;
      await this.stopContainer(
        probe?.terminationGracePeriodSeconds ?? this.pod.spec.terminationGracePeriodSeconds,
      );
    };
    const followReadiness = async (): Promise<void> => {
      for await (const isReady of this.verdicts(readinessProbe, container)) {
        if (isReady !== this.isReady) this.note(isReady ? 'is ready' : 'is not ready');
        this.isReady = isReady;
      }
    };
    if ((await this.verdicts(startupProbe, container).next()).value === false) return restart('startup');
    void followReadiness();
    for await (const isAlive of this.verdicts(livenessProbe, container))
      if (!isAlive) return restart('liveness');
  }

  /** Yields each result that has reached its threshold, while the container runs. */
  private async *verdicts(probe: Probe | undefined, container: RunningContainer): AsyncGenerator<boolean> {
    if (probe === undefined) return yield container.isRunning;
    await sleep(1_000 * (probe.initialDelaySeconds ?? 0));
    for (let last = false, count = 0; container.isRunning; ) {
      const period = sleep(1_000 * probe.periodSeconds);
      const isGood = await this.answers(probe);
      [last, count] = [isGood, isGood === last ? count + 1 : 1];
      if (container.isRunning && count >= (isGood ? probe.successThreshold : probe.failureThreshold))
        yield isGood;
      await period;
    }
  }

  private answers({ httpGet: { path, port }, timeoutSeconds }: Probe): Promise<boolean> {
    const number =
      this.pod.spec.containers[0].ports?.find(({ name }) => name === port)?.containerPort ?? port;
    const options = { agent: false, signal: AbortSignal.timeout(1_000 * timeoutSeconds) };
    return new Promise((resolve) =>
      get(`http://${this.address}:${number}${path}`, options, (answer) =>
        resolve(answer.resume().statusCode! < 400),
      ).on('error', () => resolve(false)),
    );
  }

  private async stopContainer(graceSeconds: number): Promise<void> {
    const { container } = this;
    if (!container?.isRunning) return;
    const deadline = setTimeout(() => container.signal('SIGKILL'), 1_000 * graceSeconds);
    const hook = this.pod.spec.containers[0].lifecycle?.preStop;
    const hooked = hook?.exec
      ? once(execFile(`${this.files}.exec`, hook.exec.command), 'exit')
      : sleep(1_000 * (hook?.sleep?.seconds ?? 0));
    await Promise.race([hooked, container.ended]);
    container.signal('SIGTERM');
    await container.ended;
    clearTimeout(deadline);
  }

  /** Resolves to false as soon as the pod terminates. */
  private pause(ms: number): Promise<boolean> {
    return sleep(ms, true, { signal: this.ending.signal }).catch(() => false);
  }

  private note(event: string): void {
    this.around.say(`${this.pod.metadata.name} ${event}`);
    appendFileSync(`${this.files}.log`, `--- ${new Date().toISOString()} kubelet: the pod ${event}\n`);
  }

  private fault(event: string): void {
    this.around.onFault(new Error(`${this.pod.metadata.name} ${event}: see ${this.files}.log`));
  }
}
