/** What a pod gets from the API server: its variables and the contents of its volumes. */
import { chmodSync, chownSync, mkdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HUB, shell } from '../../harness/namespaces.ts';
import { API_PORT, type ControlPlane } from './control-plane.ts';
import type { FieldRef, Metadata, Pod, Projection, Source, Volume } from './pod-spec.ts';

/** The pod must wait for an object. */
export class Missing extends Error {}

type Texts = Record<string, string>;

export class PodInputs {
  private readonly plane: ControlPlane;
  private readonly pod: Pod;
  /** For the volumes of all pods. */
  private readonly directory: string;

  constructor(plane: ControlPlane, pod: Pod, directory: string) {
    this.plane = plane;
    this.pod = pod;
    this.directory = join(directory, 'volumes');
  }

  async variables(podIP: string): Promise<Texts> {
    const { env = [], envFrom = [] } = this.pod.spec.containers[0];
    const variables: Texts = { KUBERNETES_SERVICE_HOST: HUB, KUBERNETES_SERVICE_PORT: String(API_PORT) };
    for (const { secretRef, configMapRef } of envFrom)
      Object.assign(
        variables,
        await this.read(secretRef ? 'secrets' : 'configmaps', secretRef ?? configMapRef!),
      );
    for (const { name, value = '', valueFrom: { fieldRef, secretKeyRef: secret } = {} } of env)
      if (secret === undefined)
        variables[name] = fieldRef ? this.field(fieldRef, podIP) : expand(value, variables);
      else
        Object.assign(
          variables,
          await this.read('secrets', { ...secret, items: [{ ...secret, path: name }] }),
        );
    return variables;
  }

  /** Creates or refreshes the volume. Resolves to its directory. */
  async mount(volume: Volume): Promise<string> {
    const { persistentVolumeClaim: claim, secret, projected } = volume;
    const { fsGroup, fsGroupChangePolicy } = this.pod.spec.securityContext;
    // A claim that is deleted and created again has another id, and so an empty directory.
    const name = claim ? await this.claimId(claim.claimName) : `${this.pod.metadata.uid}-${volume.name}`;
    const path = join(this.directory, name);
    mkdirSync(path, { recursive: true });
    const sources = secret ? [{ secret: { ...secret, name: secret.secretName } }] : projected?.sources;
    for (const source of sources ?? [])
      for (const [file, content] of Object.entries(await this.project(source))) {
        const aside = join(path, '..new');
        writeFileSync(aside, content);
        chmodSync(aside, (secret ?? projected)!.defaultMode | (fsGroup === undefined ? 0 : 0o440));
        chownSync(aside, 0, fsGroup ?? 0);
        renameSync(aside, join(path, file));
      }
    if (claim === undefined) chmodSync(path, 0o777);
    else if (
      fsGroup !== undefined &&
      (fsGroupChangePolicy !== 'OnRootMismatch' || statSync(path).gid !== fsGroup)
    )
      shell(`cd '${path}'; chgrp -R ${fsGroup} .; chmod -R ug+rwX .; find . -type d -exec chmod g+s {} +`);
    return path;
  }

  async claimId(name: string): Promise<string> {
    const claim = await this.plane.call<{ metadata: Metadata }>(
      `GET ${this.at('persistentvolumeclaims', name)}`,
    );
    if (claim === undefined) throw new Missing(`the claim ${name} does not exist`);
    if (claim.metadata.deletionTimestamp && !this.pod.spec.nodeName)
      throw new Missing(`the claim ${name} is being deleted`);
    return claim.metadata.uid;
  }

  private async project({ secret, configMap, downwardAPI, serviceAccountToken }: Projection): Promise<Texts> {
    if (secret) return this.read('secrets', secret);
    if (configMap) return this.read('configmaps', configMap);
    if (downwardAPI)
      return Object.fromEntries(downwardAPI.items.map(({ path, fieldRef }) => [path, this.field(fieldRef)]));
    const { path, expirationSeconds } = serviceAccountToken!;
    const { metadata, spec } = this.pod;
    const boundObjectRef = { apiVersion: 'v1', kind: 'Pod', name: metadata.name, uid: metadata.uid };
    const issued = await this.plane.call<{ status: { token: string } }>(
      `POST ${this.at('serviceaccounts', spec.serviceAccountName)}/token`,
      { spec: { expirationSeconds, boundObjectRef } },
    );
    if (issued === undefined)
      throw new Missing(`the service account ${spec.serviceAccountName} does not exist`);
    return { [path]: issued.status.token };
  }

  private async read(kind: 'secrets' | 'configmaps', { name, optional, items }: Source): Promise<Texts> {
    const found = await this.plane.call<{ data?: Texts }>(`GET ${this.at(kind, name)}`);
    const data = found?.data ?? {};
    const wanted = items ?? Object.keys(data).map((key) => ({ key, path: key }));
    const present = wanted.filter(({ key }) => key in data);
    if (!optional && (found === undefined || present.length < wanted.length))
      throw new Missing(`${kind}/${name} does not exist, or lacks a key`);
    const decode = (text: string): string =>
      kind === 'secrets' ? Buffer.from(text, 'base64').toString() : text;
    return Object.fromEntries(present.map(({ key, path }) => [path, decode(data[key]!)]));
  }

  private field({ fieldPath }: FieldRef, podIP?: string): string {
    const { metadata, spec } = this.pod;
    const label = /^metadata\.labels\['(.*)'\]$/.exec(fieldPath)?.[1];
    if (label !== undefined) return metadata.labels?.[label] ?? '';
    const value = {
      'metadata.name': metadata.name,
      'metadata.namespace': metadata.namespace,
      'spec.nodeName': spec.nodeName,
      'status.podIP': podIP,
    }[fieldPath];
    if (value === undefined) throw new Error(`the kubelet's stand-in lacks the field ${fieldPath}`);
    return value;
  }

  private at(kind: string, name: string): string {
    return `/api/v1/namespaces/${this.pod.metadata.namespace}/${kind}/${name}`;
  }
}

/** Replaces `$(NAME)` and `$$`, as Kubernetes does. */
export function expand(text: string, variables: Texts): string {
  return text.replace(/\$\$|\$\(([^)]*)\)/g, (all, name?: string) =>
    name === undefined ? '$' : (variables[name] ?? all),
  );
}
