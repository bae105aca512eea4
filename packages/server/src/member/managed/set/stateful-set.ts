/** What a member in a pod asks of Kubernetes' API server. The chart's Role allows exactly these requests. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text as textOf } from 'node:stream/consumers';
import type { PodFacts, SetUpdate } from '@synod/coordination/control/managed/set-update.ts';
import { refuse } from '../../../base/flags/config-problem.ts';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const REQUEST_MS = 5_000;
const RECREATE = 'Run `helm upgrade --reuse-values`, which creates the chart’s objects again';
/** By the status of the answer. */
const REMEDIES: Readonly<Record<number, string>> = {
  401: 'Delete this pod, so that it gets a valid token',
  403: RECREATE,
  404: RECREATE,
};

export type SecretData = Readonly<Record<string, string>>;

interface Described {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
  };
}

interface Pod extends Described {
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

interface StatefulSetObject {
  readonly spec: {
    readonly replicas: number;
    readonly updateStrategy: {
      readonly type: string;
      readonly rollingUpdate?: { readonly partition?: number };
    };
  };
  /** The API server leaves out a zero. */
  readonly status: Partial<Record<'replicas' | 'readyReplicas' | 'updatedReplicas', number>> & {
    readonly updateRevision?: string;
  };
}

/** All methods reject with an Error whose message names the request. */
export class StatefulSet {
  readonly name: string;
  readonly namespace: string;
  private readonly server: { readonly host: string; readonly port: string };

  /** @throws ConfigFailure */
  constructor(name: string, environment: Readonly<Record<string, string | undefined>>) {
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = environment;
    this.name = name;
    this.server = {
      host: host ?? refuse('--statefulset works only in a pod. Elsewhere, give --size.'),
      port,
    };
    try {
      this.namespace = readFileSync(`${ACCOUNT}/namespace`, 'utf8').trim();
    } catch {
      refuse('--statefulset needs the token of a service account. Set automountServiceAccountToken to true.');
    }
  }

  async replicas(): Promise<number> {
    return (await this.call<StatefulSetObject>(this.ownPath)).spec.replicas;
  }

  /** Deletes the pods that the update chooses, and resolves to their names. */
  async unblockUpdate(update: SetUpdate): Promise<string[]> {
    const { spec, status } = await this.call<StatefulSetObject>(this.ownPath);
    const { replicas: size, updateStrategy } = spec;
    const mayBeStuck = status.readyReplicas !== size && status.updatedReplicas !== status.replicas;
    const pathOf = (number: number): string =>
      `/api/v1/namespaces/${this.namespace}/pods/${this.name}-${number}`;
    // A pod may be missing while it is replaced.
    const found = await Promise.all(
      Array.from({ length: mayBeStuck ? size : 0 }, (_, number) =>
        this.call<Pod>(pathOf(number)).catch(() => undefined),
      ),
    );
    const firstUpdated =
      updateStrategy.type === 'OnDelete' ? size : (updateStrategy.rollingUpdate?.partition ?? 0);
    const factsOf = ({ metadata, status: { conditions } }: Pod, number: number): PodFacts => ({
      number,
      isUpdated:
        number < firstUpdated || metadata.labels?.['controller-revision-hash'] === status.updateRevision,
      isReady: conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true,
      isTerminating: metadata.deletionTimestamp !== undefined,
    });
    const pods = found.flatMap((pod, number) => (pod ? factsOf(pod, number) : []));
    const numbers = update.look(pods, size, performance.now());
    for (const number of numbers)
      await this.call(pathOf(number), 'DELETE', { preconditions: { uid: found[number]!.metadata.uid } });
    return numbers.map((number) => `${this.name}-${number}`);
  }

  async zoneOf(node: string): Promise<string | undefined> {
    const { metadata } = await this.call<Described>(`/api/v1/nodes/${node}`);
    return metadata.labels?.['topology.kubernetes.io/zone'];
  }

  async secret(suffix: 'key' | 'admin'): Promise<SecretData> {
    const { data = {} } = await this.call<{ data?: SecretData }>(this.secretPath(suffix));
    return Object.fromEntries(
      Object.entries(data).map(([key, text]) => [key, String(Buffer.from(text, 'base64'))]),
    );
  }

  /** Leaves the Secret's other keys. Resolves to whether it has changed. */
  async fillSecret(suffix: 'key' | 'admin', wanted: SecretData): Promise<boolean> {
    const present = await this.secret(suffix);
    if (Object.entries(wanted).every(([key, text]) => present[key] === text)) return false;
    await this.call(this.secretPath(suffix), 'PATCH', { stringData: wanted });
    return true;
  }

  private get ownPath(): string {
    return `/apis/apps/v1/namespaces/${this.namespace}/statefulsets/${this.name}`;
  }

  private secretPath(suffix: string): string {
    return `/api/v1/namespaces/${this.namespace}/secrets/${this.name}-${suffix}`;
  }

  private async call<Answer>(path: string, method = 'GET', content?: object): Promise<Answer> {
    const json = content === undefined ? '' : JSON.stringify(content);
    const signal = AbortSignal.timeout(REQUEST_MS);
    let status = 0;
    try {
      const headers = {
        // The kubelet replaces the token before it expires.
        authorization: `Bearer ${readFileSync(`${ACCOUNT}/token`, 'utf8').trim()}`,
        'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
        'content-length': Buffer.byteLength(json),
      };
      const ca = readFileSync(`${ACCOUNT}/ca.crt`);
      const sent = request({ ...this.server, method, path, headers, ca, signal, agent: false });
      // The response reports a later error too.
      sent.on('error', () => {}).end(json);
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      const body = await textOf(response);
      status = response.statusCode!;
      if (status < 300) return JSON.parse(body);
      const isStatus = response.headers['content-type'] === 'application/json';
      throw new Error(isStatus ? JSON.parse(body).message : `status ${status}`);
    } catch (error) {
      const reason = signal.aborted ? 'no answer' : (error as Error).message;
      const remedy =
        REMEDIES[status] ?? 'Check the API server, and that network policies let the pod reach it';
      throw new Error(`${method} ${path} failed at Kubernetes’ API server (${reason}). ${remedy}`);
    }
  }
}
