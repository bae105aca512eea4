/** Values for the chart that `chart-checks.ts` tries. */

const DIGEST = `sha256:${'0123'.repeat(16)}`;
const TEAM = { team: 'data' };

export const EVERYTHING = {
  replicas: 5,
  protocol: 'paxos',
  capabilities: ['postgres', 'queues', 'files', 'zookeeper'],
  settings: { 'quota-backend-bytes': 8_589_934_592, 'files-reserve-bytes': 0, 'sqs-allow-unsigned': false },
  uncheckedSettings: { 'of-my-fork': 1 },
  nameOverride: 'store',
  fullnameOverride: 'shop-store',
  commonLabels: { owner: 'shop' },
  commonAnnotations: { owner: 'shop' },
  image: {
    ...{ registry: 'example.com', repository: 'data/synod', tag: 'next', digest: DIGEST },
    ...{ pullPolicy: 'Always', pullSecrets: ['registry'] },
  },
  tls: { secrets: ['shop.example.com', 'files'] },
  existingSecret: 'own',
  storage: { size: '1Ti', className: 'fast', labels: TEAM, annotations: TEAM },
  sharedMemory: '1Gi',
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
    ...{ type: 'LoadBalancer', annotations: TEAM, hosts: ['synod.example.com', '192.0.2.1'] },
    ...{ labels: TEAM, extraPorts: [{ name: 'shop', port: 2479 }], nodePorts: { clients: 32_379 } },
    ...{ loadBalancerSourceRanges: ['192.0.2.0/24'], loadBalancerClass: 'example.com/own' },
    ...{ loadBalancerIP: '192.0.2.1', externalTrafficPolicy: 'Local', ipFamilyPolicy: 'PreferDualStack' },
    mixProtocols: false,
    dns: { type: 'LoadBalancer', annotations: { team: 'network' }, loadBalancerIP: '192.0.2.2' },
  },
  networkPolicy: { enabled: true, from: [{ podSelector: { matchLabels: TEAM } }] },
  clusterDomain: 'example.internal',
  serviceAccount: { create: false, name: 'own', annotations: TEAM },
  rbac: { create: false },
  podDisruptionBudget: { enabled: false },
  containerSecurityContext: { readOnlyRootFilesystem: false },
  livenessProbe: { failureThreshold: 60 },
  readinessProbe: { periodSeconds: 1 },
  updateStrategy: { type: 'OnDelete' },
  podSecurityContext: { runAsUser: 1_000_770_000, runAsGroup: 0, fsGroup: 1_000_770_000 },
  terminationGracePeriodSeconds: 7_200,
  podAnnotations: TEAM,
  podLabels: TEAM,
  nodeSelector: { disk: 'fast' },
  tolerations: [{ key: 'dedicated', operator: 'Exists' }],
  affinity: {
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        { topologyKey: 'rack', labelSelector: { matchLabels: TEAM } },
      ],
    },
  },
  topologySpreadConstraints: [{ topologyKey: 'topology.kubernetes.io/zone', maxSkew: 2 }],
  schedulerName: 'own',
  runtimeClassName: 'own',
  dnsConfig: { options: [{ name: 'ndots', value: '2' }] },
  hostAliases: [{ ip: '192.0.2.3', hostnames: ['backups.example.com'] }],
  initContainers: [{ name: 'first', command: ['true'] }],
  extraContainers: [{ name: 'beside', image: 'example.com/other' }],
  extraEnvFrom: [{ configMapRef: { name: 'own' } }],
  extraObjects: [{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: '{{ .Release.Name }}-own' } }],
  priorityClassName: 'system-cluster-critical',
  extraEnv: [{ name: 'TZ', value: 'UTC' }],
  extraVolumes: [{ name: 'scratch', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'scratch', mountPath: '/mnt/scratch' }],
};

/** As people write values, and the plain form that must render the same. */
export const SPELLINGS: Readonly<Record<string, readonly [written: object, plain: object]>> = {
  'numbers and switches as strings': [
    {
      ...{ replicas: '5', onePerNode: 'false', zones: { enabled: 'True' }, enabled: 'true' },
      ...{ terminationGracePeriodSeconds: '7200', podSecurityContext: { runAsUser: '1000770000' } },
      service: { extraPorts: [{ name: 'shop', port: '2479' }] },
      tolerations: [{ operator: 'Exists', tolerationSeconds: '60' }],
      containerSecurityContext: { readOnlyRootFilesystem: 'false' },
    },
    {
      ...{ replicas: 5, onePerNode: false, zones: { enabled: true } },
      ...{ terminationGracePeriodSeconds: 7_200, podSecurityContext: { runAsUser: 1_000_770_000 } },
      service: { extraPorts: [{ name: 'shop', port: 2479 }] },
      tolerations: [{ operator: 'Exists', tolerationSeconds: 60 }],
      containerSecurityContext: { readOnlyRootFilesystem: false },
    },
  ],
  'strings as numbers and switches': [
    {
      ...{ image: { tag: 20_270_109 }, podAnnotations: { port: 2379, scrape: true } },
      ...{ nodeSelector: { ssd: true }, extraEnv: [{ name: 'LIMIT', value: 8_589_934_592 }] },
    },
    {
      ...{ image: { tag: '20270109' }, podAnnotations: { port: '2379', scrape: 'true' } },
      ...{ nodeSelector: { ssd: 'true' }, extraEnv: [{ name: 'LIMIT', value: '8589934592' }] },
    },
  ],
  'lists as strings and maps': [
    {
      ...{ capabilities: 'queues, files', tls: { secrets: 'own' }, extraEnv: { TZ: 'UTC' } },
      image: { pullSecrets: [{ name: 'registry' }] },
      settings: { cors: ['a', 'b'], 'postgres-settings': { max_connections: 200, work_mem: '8MB' } },
    },
    {
      ...{
        capabilities: ['queues', 'files'],
        tls: { secrets: ['own'] },
        extraEnv: [{ name: 'TZ', value: 'UTC' }],
      },
      image: { pullSecrets: ['registry'] },
      settings: { cors: 'a,b', 'postgres-settings': 'max_connections=200;work_mem=8MB' },
    },
  ],
  'empty entries, and the wrong kind of brackets': [
    {
      ...{ settings: { 'log-level': null }, podLabels: { team: null }, capabilities: [null, ''] },
      ...{ resources: { limits: { cpu: null } }, affinity: { nodeAffinity: null }, global: null },
      ...{ tolerations: {}, podAnnotations: [], extraEnv: [null], nodeSelector: '' },
    },
    {},
  ],
};

export const GOOD_VALUES = {
  'the defaults': {},
  'every option': EVERYTHING,
  'another user id': { podSecurityContext: EVERYTHING.podSecurityContext },
  'no user id': { podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null } },
  'no replicas': { replicas: 0 },
  'every option, and the chart’s own account, roles and budget': {
    ...{ ...EVERYTHING, onePerNode: true },
    ...{ serviceAccount: { name: 'own' }, rbac: {}, podDisruptionBudget: {} },
  },
  'a flag of a later image': { image: { tag: 'v99.0.0-pg18' }, settings: { 'warp-speed': 9 } },
  'settings in other spellings': {
    settings: { 'log-level': 'WARNING', 'upgrade-trial': 'never', 'log-output': 'stdout', voters: 3 },
  },
};
/** Each is for `--set`. The refusal must name the value before the `=`. */
export const WRONG_VALUES = [
  ...['replicas=8', 'replicas=-1', 'replicas=three', 'replica=3', 'protocol=zab'],
  ...['capabilities={kafka}', 'capabilities=kafka', 'image.repository=', 'image.pullPolicy=Sometimes'],
  ...['settings.data-dir=/data', 'settings.--metrics=basic', 'settings.initial-cluster=a'],
  ...['storage.size=50GB', 'storage.class=fast', 'resources.limits.memory=2GB', 'zones.enabled=yes'],
  ...['backups.target=backups', 'backups.target=/mnt/backups', 'backups.interval=daily'],
  ...['restore.target=/mnt/old', 'restore.backup=yesterday', 'restore.asCopy=true', 'monitoring.rules=true'],
  ...['existingSecret=My_Secret', 'podSecurityContext.runAsUser=0', 'service.type=Ingress'],
  ...['terminationGracePeriodSeconds=30', 'image.digest=0123', 'image.repository=synod:0.13.0'],
  ...[
    'settings.quota-backend-byte=1',
    'settings.warp-speed=9',
    'settings.witness=true',
    'settings.auto-tls=true',
  ],
  ...['settings.log-level=verbose', 'settings.pre-vote=yes', 'settings.max-txn-ops=many'],
  ...['settings.election-timeout=long', 'uncheckedSettings.data-dir=/data', 'fullnameOverride=My_Store'],
  ...['settings.quota-backend-byte=1,image.tag=99.0.0', 'tls.secrets=own,image.tag=0.12.0'],
  ...['service.loadBalancerSourceRanges={192.0.2.1}', 'service.nodePorts.etcd=32379'],
  ...['serviceAccount.create=false', 'livenessProbe.failureTreshold=1'],
];
