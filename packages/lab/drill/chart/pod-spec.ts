/** The part of Kubernetes' Pod that the stand-in for the kubelet knows. */

export interface Metadata {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
}

export interface Pod {
  readonly metadata: Metadata;
  readonly spec: {
    readonly nodeName?: string;
    readonly hostname?: string;
    readonly subdomain?: string;
    readonly serviceAccountName: string;
    readonly terminationGracePeriodSeconds: number;
    readonly securityContext: Identity & { readonly fsGroup?: number; readonly fsGroupChangePolicy?: string };
    readonly containers: readonly [Container];
    readonly volumes?: readonly Volume[];
  };
}

interface Identity {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
}

export interface Container {
  readonly name: string;
  readonly image: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef?: FieldRef; readonly secretKeyRef?: Source & { key: string } };
  }[];
  readonly envFrom?: readonly { readonly secretRef?: Source; readonly configMapRef?: Source }[];
  readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
  readonly volumeMounts?: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly securityContext?: Identity;
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly lifecycle?: { readonly preStop?: { sleep?: { seconds: number }; exec?: { command: string[] } } };
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string | number };
  readonly initialDelaySeconds?: number;
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly successThreshold: number;
  readonly failureThreshold: number;
  readonly terminationGracePeriodSeconds?: number;
}

export interface Volume {
  readonly name: string;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly secret?: Omit<Source, 'name'> & { readonly secretName: string; readonly defaultMode: number };
  readonly projected?: { readonly defaultMode: number; readonly sources: readonly Projection[] };
}

export interface Projection {
  readonly secret?: Source;
  readonly configMap?: Source;
  readonly serviceAccountToken?: { readonly path: string; readonly expirationSeconds: number };
  readonly downwardAPI?: { readonly items: readonly { path: string; fieldRef: FieldRef }[] };
}

/** A Secret or a ConfigMap. */
export interface Source {
  readonly name: string;
  readonly optional?: boolean;
  readonly items?: readonly { readonly key: string; readonly path: string }[];
}

export interface FieldRef {
  readonly fieldPath: string;
}

const PROBE = 'containers.(startup|liveness|readiness)Probe';
const SOURCE = '(name|optional|items.key|items.path)';
/** Patterns for the paths of fields, without the positions in lists. */
const IMPLEMENTED = [
  'nodeName|hostname|subdomain|serviceAccount(Name)?|terminationGracePeriodSeconds',
  'restartPolicy=Always|dnsPolicy=ClusterFirst',
  '(containers.)?securityContext.(runAsUser|runAsGroup|runAsNonRoot|fsGroup|fsGroupChangePolicy)',
  'containers.securityContext.(allowPrivilegeEscalation=false|readOnlyRootFilesystem=true|capabilities.drop)',
  'containers.(name|image|command|args|ports.(name|containerPort|protocol))',
  'containers.env.(name|value|valueFrom.(fieldRef|secretKeyRef).\\w+)',
  'containers.envFrom.(secretRef|configMapRef).\\w+',
  'containers.volumeMounts.(name|mountPath|readOnly)',
  'containers.lifecycle.preStop.(sleep.seconds|exec.command)',
  `${PROBE}.(httpGet.(path|port|scheme=HTTP)|(initialDelay|period|timeout|terminationGracePeriod)Seconds|\\w+Threshold)`,
  `volumes.(name|emptyDir.\\w+|persistentVolumeClaim.claimName|secret.(secretName|defaultMode|${SOURCE}))`,
  `volumes.projected.(defaultMode|sources.(secret|configMap).${SOURCE})`,
  'volumes.projected.sources.(serviceAccountToken.(path|expirationSeconds)|downwardAPI.items.(path|fieldRef.\\w+))',
];
/** These concern the choice of a node, the image's download, limits, or admission. */
const IGNORED = [
  '(affinity|topologySpreadConstraints|tolerations|nodeSelector|imagePullSecrets)\\b.*',
  'schedulerName|priority|priorityClassName|preemptionPolicy|enableServiceLinks|automountServiceAccountToken',
  '(containers.)?securityContext.seccompProfile.type',
  'containers.(imagePullPolicy|terminationMessage\\w+|resources\\b.*)',
];
const KNOWN = new RegExp(`^(${[...IMPLEMENTED, ...IGNORED].join('|')})(=.*)?$`, 's');

/** Throws if the pod has a field that matters and is not implemented. */
export function checkImplemented({ metadata, spec }: Pod): void {
  const unknown = fieldsOf(spec).filter((field) => !KNOWN.test(field));
  if (spec.containers.length > 1) unknown.push('a second container');
  if (unknown.length > 0)
    throw new Error(`${metadata.name} has what the kubelet's stand-in lacks: ${unknown.join(', ')}`);
}

/** Each as `a.b=value`. */
function fieldsOf(value: unknown, path: readonly string[] = []): string[] {
  if (typeof value !== 'object' || value === null) return [`${path.join('.')}=${value}`];
  return Object.entries(value).flatMap(([key, inner]) =>
    fieldsOf(inner, Array.isArray(value) ? path : [...path, key]),
  );
}
