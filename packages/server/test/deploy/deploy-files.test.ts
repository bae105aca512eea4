/** The files in deploy/, which people copy: all flags and variables exist, and the members of each example form one cluster. */

import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isDeepStrictEqual, parseEnv } from 'node:util';
import { parse, parseAllDocuments } from 'yaml';
import { chartFiles } from '../../../../scripts/chart-files.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { readManagedLine } from '../../src/cli/managed/managed-line.ts';
import { processSources, STOP_MS_MAX } from '../../src/cli/member/run-member.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { flagNamed, flagsWith } from '../../src/member/config/flags.ts';
import { readConfig } from '../../src/member/config/read-config.ts';
import { SET_OFFSET } from '../../src/member/managed/managed-config.ts';
import { MemberSet } from '../../src/member/managed/set/member-set.ts';

const FLAGS = flagsWith(CAPABILITIES);

const root = new URL('../../../../', import.meta.url);
const textOf = (path: string): string => readFileSync(new URL(path, root), 'utf8');

type Environment = Readonly<Record<string, string>>;

const UNIT = textOf('deploy/systemd/synod.service');
const CONTAINERFILE = textOf('deploy/containers/Containerfile');
const COMPOSE = parse(textOf('deploy/containers/compose.yaml'), { merge: true });
const MANIFESTS = parseAllDocuments(textOf('deploy/kubernetes/synod.yaml')).map((document) => {
  assert.deepEqual(document.errors, []);
  return document.toJS();
});

/** Reads the configuration as a member does. It must not cause warnings. */
function memberConfig(environment: Environment, givenArguments: readonly string[] = []): MemberConfig {
  const result = readConfig({
    capabilities: CAPABILITIES,
    arguments: givenArguments,
    environment,
    readFile: () => 'x'.repeat(32),
    workingDirectory: '/',
  });
  assert.ok(result.ok, result.ok ? '' : result.problem.message);
  assert.deepEqual(result.warnings, []);
  return result.config;
}

function assertOneCluster(members: readonly MemberConfig[]): void {
  assert.equal(members.length, 3);
  assert.equal(new Set(members.map(({ clusterId }) => clusterId)).size, 1);
  const [{ founders }] = members as [MemberConfig];
  assert.deepEqual(
    founders.map(({ id, name, peerUrls }) => [id, name, peerUrls]),
    members.map(({ memberId, name, advertisePeerUrls }) => [memberId, name, advertisePeerUrls]),
  );
}

function assertHasEverything({ capabilities }: MemberConfig): void {
  assert.deepEqual(
    Object.keys(capabilities),
    CAPABILITIES.map(({ name }) => name),
  );
}

const portOf = (url: string | undefined): number => Number(new URL(url!).port);

const settingOf = (unit: string, name: string): string[] =>
  [...unit.matchAll(new RegExp(`^${name}=(.*)$`, 'gm'))].map((match) => match[1]!);

/** The value at a path of keys, joined with dots, in a parsed file. */
function at<Value>(tree: unknown, path: string): Value {
  let here = tree;
  for (const key of path.split('.')) {
    assert.ok(typeof here === 'object' && here !== null && key in here, `${path}: there is no ${key}`);
    here = (here as Readonly<Record<string, unknown>>)[key];
  }
  return here as Value;
}

const manifest = (kind: string, name = 'synod'): unknown =>
  MANIFESTS.find((one) => at(one, 'kind') === kind && at(one, 'metadata.name') === name);

test('every variable and flag of a member in deploy/ has an effect', () => {
  const files = globSync('deploy/*/*', { cwd: root }).filter((path) => !/helm|managed/.test(path));
  assert.ok(files.length >= 7);
  const offences: string[] = [];
  let count = 0;
  for (const path of files) {
    // These lines contain flags of other programs.
    const text = textOf(path).replace(/^(RUN|COPY| && |.*apt-get|#? *(docker|kubectl)|.*: kubectl).*$/gm, '');
    const variables = [...text.matchAll(/\bETCD_([A-Z0-9_]+)/g)].map(([, name]) =>
      name!.toLowerCase().replaceAll('_', '-'),
    );
    const flags = [...text.matchAll(/(?<![\w-])--([a-z][a-z0-9-]+)/g)].map(([, name]) => name!);
    for (const name of [...variables, ...flags.filter((flag) => flag !== 'eval')]) {
      count++;
      const known = flagNamed(FLAGS, name);
      if (known === undefined || FLAGS[known].status !== 'works') offences.push(`${path}: ${name}`);
    }
  }
  assert.ok(count > 50);
  assert.deepEqual(offences, []);
});

test('systemd: the three environments form one cluster', () => {
  const members = ['m1', 'm2', 'm3'].map((name) => {
    const text = textOf(`deploy/systemd/${name}.env`);
    const config = memberConfig(parseEnv(text) as Environment);
    assert.equal(config.name, name);
    // The commented-out lines are valid too.
    const secure = text
      .replace(/^#(?=ETCD_)/gm, '')
      .replaceAll('http:', 'https:')
      .replaceAll('tcp:', 'tls:');
    assertHasEverything(memberConfig(parseEnv(secure) as Environment));
    return config;
  });
  assertOneCluster(members);
});

test('systemd: the unit starts a member in its own directory, and does not restart a removed member', () => {
  assert.deepEqual(settingOf(UNIT, 'ExecStart'), ['/opt/synod/bin/synod start']);
  assert.ok(existsSync(new URL('bin/synod', root)), 'the unit also runs a clone');
  assert.deepEqual(settingOf(UNIT, 'Environment'), [
    `ETCD_DATA_DIR=%S/${settingOf(UNIT, 'StateDirectory')[0]}/data`,
    `NODE_COMPILE_CACHE=%C/${settingOf(UNIT, 'CacheDirectory')[0]}`,
  ]);
  assert.deepEqual(settingOf(UNIT, 'Restart'), ['on-failure']);
  assert.deepEqual(settingOf(UNIT, 'OOMPolicy'), ['continue']);
  assert.ok(existsSync(new URL(settingOf(UNIT, 'Documentation')[0]!.replace('file:/opt/synod/', ''), root)));
  // systemd-notify is another process, and a founding member waits for members that start later.
  assert.deepEqual(settingOf(UNIT, 'Type'), ['notify']);
  assert.deepEqual(settingOf(UNIT, 'NotifyAccess'), ['all']);
  assert.deepEqual(settingOf(UNIT, 'TimeoutStartSec'), ['infinity']);
  assert.deepEqual(settingOf(UNIT, 'DefaultDependencies'), ['no']);
  assert.ok(Number(settingOf(UNIT, 'TimeoutStopSec')[0]) * 1000 > STOP_MS_MAX);
  // Both would break a member; the unit says why.
  for (const name of ['MemoryDenyWriteExecute', 'ProtectProc', 'ProcSubset'])
    assert.deepEqual(settingOf(UNIT, name), [], name);
});

test('the image has the Node version that the tests run on', () => {
  const { devDependencies } = JSON.parse(textOf('package.json')) as { devDependencies: { node: string } };
  const [major] = devDependencies.node.split('.');
  const images = [...CONTAINERFILE.matchAll(/^FROM (\S+)/gm)].map((match) => match[1]);
  assert.deepEqual(new Set(images), new Set([`node:${major}-trixie-slim`, 'system']));
});

test('compose: the three services form one cluster, each with its own volume and port', () => {
  const services = Object.entries(at<Record<string, unknown>>(COMPOSE, 'services'));
  const names = services.map(([name]) => name);
  const members = services.map(([name, service]) => {
    const config = memberConfig(at(service, 'environment'));
    assert.equal(config.name, name);
    assertHasEverything(config);
    assert.equal(at(service, 'restart'), 'unless-stopped');
    for (const url of [...config.advertisePeerUrls, ...config.advertiseClientUrls])
      assert.equal(new URL(url).hostname, name);
    assert.deepEqual(at(service, 'volumes'), [`${name}:/var/lib/synod`]);
    assert.ok(config.dataDirectory.startsWith('/var/lib/synod/'));
    const clientPort = portOf(config.listenClientUrls[0]);
    assert.match(at(service, 'ports.0'), new RegExp(`:${clientPort}$`));
    const check = at<string[]>(service, 'healthcheck.test').at(-1);
    assert.ok(check?.includes(`127.0.0.1:${clientPort}/readyz`), check);
    return config;
  });
  assertOneCluster(members);
  assert.equal(new Set(services.map(([, service]) => at(service, 'ports.0'))).size, 3);
  assert.deepEqual(Object.keys(at(COMPOSE, 'volumes')), names);
});

test('compose.managed.yaml: the three services form one set', () => {
  const file = parse(textOf('deploy/containers/compose.managed.yaml'), { merge: true });
  const services = Object.entries(at<Record<string, unknown>>(file, 'services'));
  for (const [number, [name, service]] of services.entries()) {
    const sources = processSources(at(service, 'command'));
    const { options } = readManagedLine('assemble', { ...sources, environment: {} }, assert.fail);
    const set = new MemberSet(at(service, 'hostname'), options, {});
    assert.deepEqual(
      [set.number, set.addressOf(number), options['size']],
      [number, name, `${services.length}`],
    );
    assert.equal(set.keyFile, `/run/secrets/${at(service, 'secrets.0')}`);
    assert.deepEqual(at(service, 'volumes'), [`${name}:/var/lib/synod`]);
    assert.match(
      at<string[]>(service, 'healthcheck.test').at(-1)!,
      new RegExp(`:${2379 + SET_OFFSET}/readyz`),
    );
  }
});

test('the chart has the version and the capabilities of this release', () => {
  const { version } = JSON.parse(textOf('package.json'));
  assert.partialDeepStrictEqual(parse(textOf('deploy/helm/synod/Chart.yaml')), {
    version,
    appVersion: version,
  });
  const schema = JSON.parse(textOf('deploy/helm/synod/values.schema.json'));
  assert.deepEqual(
    at<string[]>(schema, 'properties.capabilities.items.enum').filter(Boolean).sort(),
    CAPABILITIES.map(({ name }) => name).sort(),
  );
});

test('the chart knows the flags of this release, and its own defaults', () => {
  for (const [path, content] of chartFiles())
    assert.ok(
      isDeepStrictEqual(JSON.parse(readFileSync(path, 'utf8')), content),
      `${path} is not up to date. Run \`npm run chart-files\`, and commit what it writes.`,
    );
});

test('Kubernetes: the three pods form one cluster', () => {
  const spec = at(manifest('StatefulSet'), 'spec');
  const container = at(spec, 'template.spec.containers.0');
  const members = Array.from({ length: at(spec, 'replicas') }, (_, ordinal) => {
    const pod: Environment = { POD_NAME: `synod-${ordinal}`, POD_NAMESPACE: 'default' };
    const flags = at<string[]>(container, 'args').map((text) =>
      text.replace(/\$\((\w+)\)/g, (_whole, name: string) => pod[name] ?? ''),
    );
    const config = memberConfig(at(manifest('ConfigMap'), 'data'), flags);
    for (const url of config.advertisePeerUrls)
      assert.equal(new URL(url).hostname, `synod-${ordinal}.${at(spec, 'serviceName')}`);
    return config;
  });
  assertOneCluster(members);
  const [{ listenClientUrls, listenPeerUrls, listenMetricsUrls }] = members as [MemberConfig];
  const listened = { clients: listenClientUrls, peers: listenPeerUrls, metrics: listenMetricsUrls };
  const ports = at<{ name: string; containerPort: number }[]>(container, 'ports');
  assert.deepEqual(
    ports.slice(0, 3),
    Object.entries(listened).map(([name, urls]) => ({ name, containerPort: portOf(urls[0]) })),
  );
  for (const { name, containerPort } of ports.slice(3))
    assert.match(
      at<string[]>(container, 'args').join('\n'),
      new RegExp(`^--listen-${name}-urls=.*:${containerPort}$`, 'm'),
    );
  assertHasEverything(members[0]!);
  for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe'])
    assert.equal(at(container, `${probe}.httpGet.port`), 'metrics');
});

test('Kubernetes: the services select the pods; that for peers includes pods that are not ready', () => {
  const spec = at(manifest('StatefulSet'), 'spec');
  const peers = at(manifest('Service', at(spec, 'serviceName')), 'spec');
  assert.equal(at(peers, 'clusterIP'), 'None');
  assert.equal(at(peers, 'publishNotReadyAddresses'), true);
  // Started one by one, the first pod would wait for others that are not started before it is ready.
  assert.equal(at(spec, 'podManagementPolicy'), 'Parallel');
  assert.equal(at(manifest('PodDisruptionBudget'), 'spec.unhealthyPodEvictionPolicy'), 'AlwaysAllow');
  for (const selector of [
    at(peers, 'selector'),
    at(manifest('Service'), 'spec.selector'),
    at(manifest('PodDisruptionBudget'), 'spec.selector.matchLabels'),
    at(spec, 'selector.matchLabels'),
  ])
    assert.deepEqual(selector, at(spec, 'template.metadata.labels'));
});
