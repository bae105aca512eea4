/** The chart against helm and a real API server. No pod runs: `npm run drill -- --chart` does that. `chart.test.ts` starts this. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from '@synod/network/test/until.ts';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { CHART, ControlPlane, NAMESPACE } from '../../drill/chart/control-plane.ts';
import { ROOT } from '../../harness/paths.ts';
import { EVERYTHING, GOOD_VALUES, SPELLINGS, WRONG_VALUES } from './chart-values.ts';

const DEFAULTS = parse(readFileSync(join(CHART, 'values.yaml'), 'utf8'));

const plane = await ControlPlane.start(process.cwd());
for (const kind of ['PodMonitor', 'PrometheusRule']) await defineStub(kind);
await plane.call('POST /apis/node.k8s.io/v1/runtimeclasses', { metadata: { name: 'own' }, handler: 'own' });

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

for (const [title, [written, plain]] of Object.entries(SPELLINGS))
  test(`the chart takes ${title}`, async () => assert.equal(await render(written), await render(plain)));

test('a value that is left empty has its default', async () => {
  const { resources, podSecurityContext, onePerNode, ...others } = DEFAULTS;
  const expected = await render({});
  for (const depth of [1, 2, 3]) assert.equal(await render(emptied(others, depth)), expected);
  await assertAccepted(await render(emptied(DEFAULTS, 1)));
  assert.equal(await render({ onePerNode: null }), await render({ onePerNode: false }));
});

test('two aliases of the chart in a parent chart keep apart', async () => {
  cpSync(CHART, 'parent/charts/synod', { recursive: true, dereference: true });
  const dependencies = ['a', 'b', 'c'].map((alias) => ({
    name: 'synod',
    version: '*',
    alias,
    condition: `${alias}.enabled`,
  }));
  writeFileSync(
    'parent/Chart.yaml',
    stringify({ apiVersion: 'v2', name: 'parent', version: '1.0.0', dependencies }),
  );
  const values = {
    global: { any: 1 },
    a: { enabled: true, backups: null },
    b: { fullnameOverride: 'b' },
    c: { enabled: false },
  };
  const sets = objectsIn(await helm('template shop parent', values), 'StatefulSet');
  assert.deepEqual(
    sets.map(({ metadata, spec }) => [metadata.name, spec.selector.matchLabels['app.kubernetes.io/name']]),
    [
      ['shop-synod', 'synod'],
      ['b', 'b'],
    ],
  );
});

test('the options reach the pod', async () => {
  const [{ spec }] = objectsIn(await render({ ...EVERYTHING, onePerNode: true }), 'StatefulSet');
  const { containers, initContainers, affinity, topologySpreadConstraints, volumes } = spec.template.spec;
  const [{ image, args, volumeMounts, securityContext }] = containers;
  assert.equal(image, `example.com/data/synod:next@${EVERYTHING.image.digest}`);
  assert.equal(securityContext.readOnlyRootFilesystem, false);
  assert.partialDeepStrictEqual(initContainers, [{ image, securityContext }]);
  assert.partialDeepStrictEqual(affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution, [
    { topologyKey: 'rack' },
    { topologyKey: 'kubernetes.io/hostname' },
  ]);
  assert.partialDeepStrictEqual(topologySpreadConstraints, [{ maxSkew: 2, labelSelector: spec.selector }]);
  assert.partialDeepStrictEqual(args, [
    '--cert-file=/etc/synod/tls/shop.example.com/tls.crt,/etc/synod/tls/files/tls.crt',
    '--key-file=/etc/synod/tls/shop.example.com/tls.key,/etc/synod/tls/files/tls.key',
    '--of-my-fork=1',
  ]);
  assert.partialDeepStrictEqual(volumeMounts, [{ name: 'synod-tls-1', mountPath: '/etc/synod/tls/files' }]);
  assert.partialDeepStrictEqual(volumes, [
    { name: 'synod-tls-1', secret: { secretName: 'files', optional: true } },
  ]);
});

test('a load balancer has one protocol, and both have the source ranges', async () => {
  const balancers = objectsIn(await render(EVERYTHING), 'Service').filter(
    ({ spec }) => spec.type === 'LoadBalancer',
  );
  assert.deepEqual(
    balancers.map(({ spec }) => [protocolsOf(spec), spec.loadBalancerSourceRanges]),
    [
      ['TCP', ['192.0.2.0/24']],
      ['UDP', ['192.0.2.0/24']],
    ],
  );
});

test('an upgrade keeps UDP in a load balancer that works with it, and else moves it', async () => {
  const protocolsAfter = async (options: string) => {
    await plane.helm(`upgrade --install outside ${CHART} --set=service.type=LoadBalancer${options}`);
    const { items } = JSON.parse(
      await plane.kubectl('get services --selector=app.kubernetes.io/instance=outside --output=json'),
    );
    // The last is the Service for peers.
    return items.slice(0, -1).map(({ spec }: { spec: ServiceSpec }) => protocolsOf(spec));
  };
  assert.deepEqual(await protocolsAfter(',service.mixProtocols=true'), ['TCP,UDP']);
  assert.deepEqual(await protocolsAfter(''), ['TCP', 'TCP,UDP']);
  await protocolsAfter(',service.mixProtocols=true');
  await plane.call(`PATCH /api/v1/namespaces/${NAMESPACE}/services/outside-synod/status`, {
    status: { loadBalancer: { ingress: [{ ip: '192.0.2.7' }] } },
  });
  assert.deepEqual(await protocolsAfter(''), ['TCP,UDP']);
  assert.deepEqual(await protocolsAfter(',service.mixProtocols=false'), ['TCP', 'TCP,UDP']);
});

test('if an upgrade like Helm 3’s drops the TCP port of DNS, the printed command adds it again', async () => {
  const upgrade = `upgrade --install moved ${CHART} --server-side=false --set=service.type=LoadBalancer`;
  const dnsPorts = () =>
    plane.kubectl('get service moved-synod --output=jsonpath={.spec.ports[?(@.port==2383)].protocol}');
  await plane.helm(`${upgrade},service.mixProtocols=true`);
  const notes = await plane.helm(upgrade);
  assert.equal(await dnsPorts(), '');
  await plane.kubectl(/ (patch service .*)/.exec(notes)![1]!.replaceAll("'", ''));
  assert.equal(await dnsPorts(), 'TCP');
});

test('an upgrade that reuses the values of a chart with fewer values restarts no pod', async () => {
  cpSync(CHART, 'former', { recursive: true, dereference: true });
  const { replicas, resources, podSecurityContext } = DEFAULTS;
  writeFileSync(
    'former/values.yaml',
    stringify({ replicas, resources, podSecurityContext, service: { type: 'ClusterIP' } }),
  );
  await plane.helm('install reused former');
  await plane.helm(`upgrade reused ${CHART} --reuse-values`);
  assert.equal(
    await plane.kubectl('get statefulset reused-synod --output=jsonpath={.metadata.generation}'),
    '1',
  );
});

test('a drain takes pods that crash, but not the ready pod beside them', async () => {
  await plane.helm(`install drained ${CHART}`);
  const pod = (number: number) => `/api/v1/namespaces/${NAMESPACE}/pods/drained-synod-${number}`;
  for (const [number, status] of ['True', 'False', 'False'].entries()) {
    await eventually('the pod exists', () => plane.kubectl(`get --raw=${pod(number)}`));
    await plane.call(`PATCH ${pod(number)}/status`, {
      status: { phase: 'Running', conditions: [{ type: 'Ready', status }] },
    });
  }
  await plane.kubectl('wait poddisruptionbudget/drained-synod --for=jsonpath={.status.currentHealthy}=1');
  const evict = (number: number) =>
    plane.call(`POST ${pod(number)}/eviction`, {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name: `drained-synod-${number}` },
    });
  await assert.rejects(evict(0), /disruption budget/);
  await evict(1);
});

test('a misspelt setting is refused with the right name', async () => {
  for (const wrong of ['quotaBackendBytes', 'quota_backend_bytes', 'qouta-backend-bytes'])
    await assert.rejects(render({ settings: { [wrong]: 1 } }), /Did you mean quota-backend-bytes\?/);
});

test('a tag that YAML has read as a fraction is refused', () =>
  assert.rejects(render({ image: { tag: 0.2 } }), /Put the tag in quotation marks/));

test('the manifest is accepted', () =>
  assertAccepted(readFileSync(join(ROOT, 'deploy/kubernetes/synod.yaml'), 'utf8')));

test('the namespace refuses a pod that may gain privileges', async () => {
  const lax = (await render({})).replace('allowPrivilegeEscalation: false', 'allowPrivilegeEscalation: true');
  await assert.rejects(assertAccepted(lax), /violate PodSecurity "restricted/);
});

for (const wrong of WRONG_VALUES)
  test(`${wrong} is refused by name`, () =>
    assert.rejects(plane.helm(`template synod ${CHART} --set=${wrong}`), naming(wrong)));

test('an upgrade that changes the protocol, the storage or the name is refused by name', async () => {
  await plane.helm(`install running ${CHART}`);
  await plane.kubectl('patch secret running-synod-admin --patch={"stringData":{"protocol":"raft"}}');
  for (const wrong of [
    'protocol=paxos',
    'storage=1Ti',
    'fullnameOverride=other',
    'nameOverride=running-synod',
  ])
    await assert.rejects(
      plane.helm(`upgrade running ${CHART} --set=${wrong.replace('storage', 'storage.size')}`),
      naming(wrong),
    );
});

/** Also creates a pod of the StatefulSet, because the pod security standard refuses only pods. */
async function assertAccepted(manifest: string): Promise<void> {
  const create = 'create --dry-run=server --validate=strict --warnings-as-errors --filename=-';
  await plane.kubectl(create, manifest);
  const { template, volumeClaimTemplates } = objectsIn(manifest, 'StatefulSet')[0].spec;
  const { name } = volumeClaimTemplates[0].metadata;
  const volumes = [...template.spec.volumes, { name, persistentVolumeClaim: { claimName: name } }];
  // The dry run has not created the chart's service account.
  const spec = { ...template.spec, volumes, serviceAccountName: 'default' };
  const metadata = { ...template.metadata, name: 'synod-0' };
  await plane.kubectl(create, JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec }));
}

function objectsIn(manifest: string, kind: string) {
  return parseAllDocuments(manifest)
    .map((document) => document.toJS())
    .filter((object) => object?.kind === kind);
}

interface ServiceSpec {
  readonly ports: readonly { readonly protocol?: string }[];
}

function protocolsOf({ ports }: ServiceSpec): string {
  return [...new Set(ports.map(({ protocol = 'TCP' }) => protocol))].sort().join();
}

/** Has null for each value at this depth, and for each that ends above it. */
function emptied(values: object, depth: number): object {
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => [
      key,
      depth > 1 && value.constructor === Object ? emptied(value, depth - 1) : null,
    ]),
  );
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
