/** What a member in a pod asks of Kubernetes' API server. The chart's Role allows exactly these requests. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text as textOf } from 'node:stream/consumers';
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
    const path = `/apis/apps/v1/namespaces/${this.namespace}/statefulsets/${this.name}/scale`;
    // The API server leaves out a zero.
    return (await this.call<{ spec: { replicas?: number } }>(path)).spec.replicas ?? 0;
  }

  async zoneOf(node: string): Promise<string | undefined> {
    const { metadata } = await this.call<{ metadata: { labels?: SecretData } }>(`/api/v1/nodes/${node}`);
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
    await this.call(this.secretPath(suffix), { stringData: wanted });
    return true;
  }

  private secretPath(suffix: string): string {
    return `/api/v1/namespaces/${this.namespace}/secrets/${this.name}-${suffix}`;
  }

  private async call<Answer>(path: string, patch?: object): Promise<Answer> {
    const method = patch === undefined ? 'GET' : 'PATCH';
    const signal = AbortSignal.timeout(REQUEST_MS);
    let status = 0;
    try {
      const headers = {
        // The kubelet replaces the token before it expires.
        authorization: `Bearer ${readFileSync(`${ACCOUNT}/token`, 'utf8').trim()}`,
        'content-type': 'application/merge-patch+json',
      };
      const ca = readFileSync(`${ACCOUNT}/ca.crt`);
      const sent = request({ ...this.server, method, path, headers, ca, signal, agent: false });
      // The response reports a later error too.
      sent.on('error', () => {}).end(patch && JSON.stringify(patch));
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      const body = await textOf(response);
      status = response.statusCode!;
      if (status === 200) return JSON.parse(body);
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
