/** Title → flags, environment and files, as users write them. The test starts both etcd and Synod with them. */
import { readFileSync } from 'node:fs';
import type { Given } from './start-with.ts';

const SAMPLES = JSON.parse(
  readFileSync(
    new URL('../../../../server/test/config/wire/etcd-sample-files.json', import.meta.url),
    'utf8',
  ),
) as Readonly<Record<string, string>>;

const PEERS = [
  '--listen-peer-urls=http://127.0.0.1:PEER',
  '--initial-advertise-peer-urls=http://127.0.0.1:PEER',
];
const CLIENTS = [
  '--listen-client-urls=http://127.0.0.1:CLIENT',
  '--advertise-client-urls=http://127.0.0.1:CLIENT',
];
const NAMED = ['--name=m1', ...PEERS, ...CLIENTS];

const flags = (...more: string[]): Given => ({ flags: [...NAMED, ...more] });

/** A configuration file for a member named m1. */
const FILE = `name: m1
listen-peer-urls: http://127.0.0.1:PEER
initial-advertise-peer-urls: http://127.0.0.1:PEER
initial-cluster: m1=http://127.0.0.1:PEER
listen-client-urls: http://127.0.0.1:CLIENT
advertise-client-urls: http://127.0.0.1:CLIENT
`;
const file = (content: string | { readonly utf16: string }): Given => ({
  flags: ['--config-file=f.yml'],
  files: { 'f.yml': content },
});
const keys = (more: string): Given => file(`${FILE}${more}\n`);

/** A sample file with free ports. With these, etcd requires a name other than the default. */
const sample = (text: string): Given =>
  file(text.replace("'default'", 'm1').replaceAll(':2379', ':CLIENT').replaceAll(':2380', ':PEER'));

export const CASES: Readonly<Record<string, Given>> = {
  ...Object.fromEntries(
    Object.entries(SAMPLES).map(([version, text]) => [`the sample file of etcd ${version}`, sample(text)]),
  ),
  'keys of earlier versions': keys(
    'enable-v2: false\nproxy: "off"\ndebug: true\nlog-package-levels: a=DEBUG',
  ),
  'all keys of both TLS groups, and socket-options': keys(`client-transport-security:
  {client-cert-auth: no, trusted-ca-file: , auto-tls: off, allowed-cn: [], allowed-hostname: [a], skip-client-san-verification: yes}
peer-transport-security: {client-cert-auth: no, auto-tls: no, allowed-cn: [a], skip-client-san-verification: on}
socket-options: {reuse-port: yes, reuse-address: true}`),
  'booleans and numbers of YAML 1.1': keys(
    'pre-vote: yes\nstrict-reconfig-check: Off\nelection-timeout: 1_500\nheartbeat-interval: 0x64\nquota-backend-bytes: 8.589934592e+09\nsnapshot-count: 023420',
  ),
  'upper-case, repeated, merged and unknown keys': file(
    `x-all: &all {pre-vote: true}\n<<: *all\nNAME: old\n${FILE}`,
  ),
  'a byte-order mark and Windows line ends': file(`\ufeff${FILE.replaceAll('\n', '\r\n')}`),
  'a file in UTF-16': file({ utf16: FILE }),
  'a file without advertise-client-urls': file(FILE.replace(/^advertise-client-urls.*\n/m, '')),
  'a text instead of a group': keys('client-transport-security: x'),
  'a list instead of a mapping': file('- name: m1\n'),
  'localhost in every address': {
    flags: [
      '--name=m1',
      '--listen-peer-urls=http://localhost:PEER',
      '--initial-advertise-peer-urls=http://localhost:PEER',
      '--listen-client-urls=http://localhost:CLIENT',
      '--advertise-client-urls=http://localhost:CLIENT',
    ],
  },
  'a host name in --initial-cluster, and its address in --initial-advertise-peer-urls': flags(
    '--initial-cluster=m1=http://m1.test:PEER',
  ),
  'an address in --initial-cluster, and its host name in --initial-advertise-peer-urls': {
    flags: [
      '--name=m1',
      PEERS[0]!,
      '--initial-advertise-peer-urls=http://m1.test:PEER',
      ...CLIENTS,
      '--initial-cluster=m1=http://127.0.0.1:PEER',
    ],
  },
  'different addresses in --initial-cluster and --initial-advertise-peer-urls': flags(
    '--initial-cluster=m1=http://127.0.0.9:PEER',
  ),
  'an --initial-cluster without this member': flags('--initial-cluster=m2=http://127.0.0.1:PEER'),
  'extra commas in --initial-cluster, and an empty token': flags(
    '--initial-cluster=,m1=http://127.0.0.1:PEER,,',
    '--initial-cluster-token=',
  ),
  'URLs as Go parses them': flags(
    '--advertise-client-urls=HTTP://Example.COM:1,http://u:p@a_b:02,unix:/run/x,http://[fe80::1%25eth0]:3?q#,http://\u00e4:4, http://b:5 ,http://b:5',
  ),
  'a URL with a path': flags('--advertise-client-urls=http://a:1/'),
  'a URL without a port': flags('--advertise-client-urls=http://a'),
  'numbers and durations as Go parses them': flags(
    '--snapshot-count=10_000',
    '--max-txn-ops=0x80',
    '--grpc-keepalive-interval=1.5h30m',
    '--grpc-keepalive-min-time=-1s',
  ),
  'a text instead of a number': flags('--snapshot-count=many'),
  'zeros that mean the default': flags('--snapshot-count=0', '--auth-token-ttl=0', '--bcrypt-cost=1'),
  'empty values': flags('--advertise-client-urls=', '--log-level=', '--auth-token=', '--feature-gates='),
  'every feature gate': flags(
    '--feature-gates=AllAlpha=true,AllBeta=true,FastLeaseKeepAlive=true,PriorityRequest=true',
  ),
  'an unknown feature gate': flags('--feature-gates=Magic=true'),
  'flags that etcd ignores': flags('--force', '--snapshot', '-v', '--config=x'),
  'an unknown flag': flags('--magic'),
  '--listen-client-urls without --advertise-client-urls': { flags: ['--name=m1', ...PEERS, CLIENTS[0]!] },
  'an election timeout that is too long': flags('--election-timeout=60000'),
  'the environment, with a Windows line end': {
    flags: [...PEERS, ...CLIENTS],
    environment: {
      ETCD_NAME: 'm1',
      ETCD_INITIAL_CLUSTER: 'm1=http://127.0.0.1:PEER\r',
      ETCD_NONSENSE: '1',
      ETCD_PRE_VOTE: 'false',
    },
  },
  'a YAML boolean in the environment': { flags: NAMED, environment: { ETCD_PRE_VOTE: 'yes' } },
};

/** Synod refuses these. etcd accepts them with unwanted effects, which docs/reference/configuration.md describes. */
export const REFUSED_BY_SYNOD: Readonly<Record<string, Given>> = {
  'a mistyped key': keys('data-dri: x'),
  'a second document': keys('---\nname: other'),
  'v2 discovery': keys('discovery: http://127.0.0.1:9/token'),
  'a v2 proxy': keys('proxy: readonly'),
  'an invalid port in an advertised address': flags('--advertise-client-urls=http://a:99999'),
  'a duration instead of a number of revisions': flags(
    '--auto-compaction-mode=revision',
    '--auto-compaction-retention=10m',
  ),
};
