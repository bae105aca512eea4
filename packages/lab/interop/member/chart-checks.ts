/** The chart against helm and a real API server. No pod runs: `npm run drill -- --chart` does that. `chart.test.ts` starts this. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { CHART, ControlPlane } from '../../drill/chart/control-plane.ts';
import { ROOT } from '../../harness/paths.ts';

const DEFAULTS = parse(readFileSync(join(CHART, 'values.yaml'), 'utf8'));
const EVERYTHING = {
  replicas: 5,
  protocol: 'paxos',
  capabilities: ['postgres', 'queues', 'files', 'zookeeper'],
  settings: { 'quota-backend-bytes': 8_589_934_592, 'files-reserve-bytes': 0, 'sqs-allow-unsigned': false },
  image: { repository: 'example.com/synod', tag: 'next', pullPolicy: 'Always', pullSecrets: ['registry'] },
  existingSecret: 'own',
  storage: { size: '1Ti', className: 'fast' },
  resources: { requests: { cpu: 2, memory: '4Gi' }, limits: { memory: '4Gi' } },
  onePerNode: false,
  zones: { enabled: true },
  backups: {
    ...{ target: '/mnt/backups/new', interval: '1h30m', keep: 'last=4,daily=7', encrypt: true },
    ...{ existingClaim: 'backups', existingSecret: 's3' },
  },
  restore: { target: 's3://backups/old', backup: 'yesterday', asCopy: true, keySecret: 'old-key' },
  monitoring: { podMonitor: true, rules: true, dashboard: true, labels: { release: 'prometheus' } },
  service: {
    ...{ type: 'LoadBalancer', annotations: { team: 'data' }, hosts: ['synod.example.com', '192.0.2.1'] },
    extraPorts: [{ name: 'shop', port: 2479 }],
  },
  clusterDomain: 'example.internal',
  serviceAccount: { annotations: { team: 'data' } },
  podSecurityContext: { runAsUser: 1_000_770_000, runAsGroup: 0, fsGroup: 1_000_770_000 },
  terminationGracePeriodSeconds: 7_200,
  podAnnotations: { team: 'data' },
  podLabels: { team: 'data' },
  nodeSelector: { disk: 'fast' },
  tolerations: [{ key: 'dedicated', operator: 'Exists' }],
  priorityClassName: 'system-cluster-critical',
  extraEnv: [{ name: 'TZ', value: 'UTC' }],
  extraVolumes: [{ name: 'scratch', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'scratch', mountPath: '/mnt/scratch' }],
};
const GOOD_VALUES = {
  'the defaults': {},
  'every option': EVERYTHING,
  'another user id': { podSecurityContext: EVERYTHING.podSecurityContext },
  'no user id': { podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null } },
  'no replicas': { replicas: 0 },
};
/** Each is for `--set`. The refusal must name the value before the `=`. */
const WRONG_VALUES = [
  ...['replicas=8', 'replicas=-1', 'replicas=three', 'replica=3', 'protocol=zab'],
  ...['capabilities={kafka}', 'capabilities=postgres', 'image.repository=', 'image.pullPolicy=Sometimes'],
  ...['settings.data-dir=/data', 'settings.--metrics=basic', 'settings.initial-cluster=a'],
  ...['storage.size=50GB', 'storage.class=fast', 'resources.limits.memory=2GB', 'zones.enabled=yes'],
  ...['backups.target=backups', 'backups.target=/mnt/backups', 'backups.interval=daily'],
  ...['restore.target=/mnt/old', 'restore.backup=yesterday', 'restore.asCopy=true', 'monitoring.rules=true'],
  ...['existingSecret=My_Secret', 'podSecurityContext.runAsUser=0', 'service.type=Ingress'],
  'terminationGracePeriodSeconds=30',
];

const plane = await ControlPlane.start(process.cwd());
for (const kind of ['PodMonitor', 'PrometheusRule']) await defineStub(kind);

const helm = (line: string, values: object) => plane.helm(`${line} --values=-`, JSON.stringify(values));
const render = (values: object) => helm(`template synod ${CHART}`, values);

test('"every option" changes every value', () => {
  assert.deepEqual(unchanged(DEFAULTS, EVERYTHING), []);
});

for (const [title, values] of Object.entries(GOOD_VALUES))
  test(`the chart with ${title} passes the lint, renders the same twice, and is accepted`, async () => {
    await helm(`lint --strict ${CHART}`, values);
    const rendered = await render(values);
    assert.equal(await render(values), rendered);
    await assertAccepted(rendered);
  });

test('the manifest is accepted', () =>
  assertAccepted(readFileSync(join(ROOT, 'deploy/kubernetes/synod.yaml'), 'utf8')));

test('the namespace refuses a pod that may gain privileges', async () => {
  const lax = (await render({})).replace('allowPrivilegeEscalation: false', 'allowPrivilegeEscalation: true');
  await assert.rejects(assertAccepted(lax), /violate PodSecurity "restricted/);
});

for (const wrong of WRONG_VALUES)
  test(`${wrong} is refused by name`, () =>
    assert.rejects(plane.helm(`template synod ${CHART} --set=${wrong}`), naming(wrong)));

test('an upgrade that changes the protocol or the storage is refused by name', async () => {
  await plane.helm(`install running ${CHART}`);
  await plane.kubectl('patch secret running-synod-admin --patch={"stringData":{"protocol":"raft"}}');
  for (const wrong of ['protocol=paxos', 'storage=1Ti'])
    await assert.rejects(
      plane.helm(`upgrade running ${CHART} --set=${wrong.replace('storage', 'storage.size')}`),
      naming(wrong),
    );
});

/** Also creates a pod of the StatefulSet, because the pod security standard refuses only pods. */
async function assertAccepted(manifest: string): Promise<void> {
  const create = 'create --dry-run=server --validate=strict --warnings-as-errors --filename=-';
  await plane.kubectl(create, manifest);
  const { template, volumeClaimTemplates } = parseAllDocuments(manifest)
    .map((document) => document.toJS())
    .find((object) => object?.kind === 'StatefulSet').spec;
  const { name } = volumeClaimTemplates[0].metadata;
  const volumes = [...template.spec.volumes, { name, persistentVolumeClaim: { claimName: name } }];
  // The dry run has not created the chart's service account.
  const spec = { ...template.spec, volumes, serviceAccountName: 'default' };
  const metadata = { ...template.metadata, name: 'synod-0' };
  await plane.kubectl(create, JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec }));
}

/** The schema's messages have `/a/b` for the value `a.b`, or `/a` and then `b`. */
function naming(assignment: string): (error: { stderr: string }) => true {
  const name = new RegExp(`\\b${assignment.split('=')[0]!.replaceAll('.', '\\b.*')}\\b`);
  return ({ stderr }) => {
    assert.match(stderr, name);
    return true;
  };
}

/** The paths of the defaults that `values` leaves as they are. */
function unchanged(defaults: object, values: object | undefined): string[] {
  return Object.entries(defaults).flatMap(([key, value]) => {
    const given = values && Reflect.get(values, key);
    if (given === undefined || given === value) return [key];
    return typeof value === 'object' ? unchanged(value, given).map((inner) => `${key}.${inner}`) : [];
  });
}

/** Stands in for a kind of the Prometheus Operator, and accepts any fields. */
async function defineStub(kind: string): Promise<void> {
  const [group, plural] = ['monitoring.coreos.com', `${kind.toLowerCase()}s`];
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  await plane.call('POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  });
  await plane.kubectl(`wait --for=condition=Established customresourcedefinition/${plural}.${group}`);
}
