/** Synod accepts the configurations that etcd 3.7 accepts. The interop suite `configuration` compares both; here are the details. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { accepted, type Given, refused, warnings } from './read.ts';

/** The contents of etcd's sample files, by version. */
const SAMPLES = JSON.parse(
  readFileSync(new URL('wire/etcd-sample-files.json', import.meta.url), 'utf8'),
) as Readonly<Record<string, string>>;

const file = (content: string | Uint8Array): Given => ({ files: { f: content } });
const inFile = (content: string | Uint8Array): MemberConfig => accepted('--config-file f', file(content));

describe('configuration files of earlier versions of etcd', () => {
  for (const [version, text] of Object.entries(SAMPLES))
    test(`the sample of ${version}`, () => {
      const config = inFile(text);
      assert.deepEqual(config.listenClientUrls, ['http://localhost:2379']);
      assert.deepEqual(config.advertisePeerUrls, ['http://localhost:2380']);
      // The IDs of etcd 3.7 with each sample file.
      assert.equal(BigInt(`0x${config.memberId}`), 10276657743932975437n);
      assert.equal(BigInt(`0x${config.clusterId}`), 14841639068965178418n);
    });

  test('warn of each key that etcd has removed', () => {
    const text = 'enable-v2: false\ndebug: true\nproxy: "off"\nlog-package-levels: etcdserver=DEBUG\n';
    assert.deepEqual(warnings('--config-file f', file(text)), [
      'enable-v2 in f is from an earlier version of etcd, and ignored: Synod has no v2 API and no v2 store',
      'debug in f is from an earlier version of etcd, and ignored: use --log-level debug',
      'log-package-levels in f is from an earlier version of etcd, and ignored: all packages log at one level: use --log-level',
    ]);
  });

  test('work with renamed keys and warn; the new name takes precedence', () => {
    const text = 'log-outputs: [stdout]\nlog-output: stderr\nclient-transport-security: {ca-file: ca.pem}\n';
    assert.deepEqual(inFile(text).log.outputs, ['stdout']);
    assert.deepEqual(inFile('log-output: stdout').log.outputs, ['stdout']);
    assert.deepEqual(warnings('--config-file f', file('log-output: stdout')), [
      'log-output in f is from an earlier version of etcd: use log-outputs',
    ]);
  });

  test('removed flags also work on the command line and in the environment', () => {
    assert.match(warnings('--enable-v2=false -v')[0]!, /^--enable-v2 is from an earlier version/);
    assert.match(warnings('', { environment: { ETCD_DEBUG: 'true' } })[0]!, /^ETCD_DEBUG is from an earlier/);
    assert.equal(accepted('--force --snapshot --name x').name, 'x');
  });

  test('refuse the v2 proxy and v2 discovery, because the member would found a separate cluster', () => {
    assert.match(refused('--config-file f', file('proxy: on')).message, /no longer exists\. Clients connect/);
    assert.match(refused('--discovery http://d').message, /Use --discovery-token/);
    const [warning] = warnings('--discovery http://d', { hasData: true });
    assert.match(warning!, /^ignored, because this member has data: --discovery/);
  });
});

describe('keys of a configuration file', () => {
  test('a misspelled key is an error that suggests the right one; all are reported at once', () => {
    assert.equal(
      refused('--config-file f', file('data-dri: x\nlisten-peer-url: y\n')).message,
      'unknown key "data-dri" in f. Did you mean data-dir? unknown key "listen-peer-url" in f. Did you mean listen-peer-urls?',
    );
  });

  test('a file of environment variables is refused', () => {
    const variables = '#[member]\nETCD_NAME="m1"\nETCD_DATA_DIR="/var/lib/etcd"\n';
    assert.match(
      refused('--config-file f', file(variables)).message,
      /^f has variables, not YAML: .*EnvironmentFile=/,
    );
  });

  test('an unknown key is ignored with a warning, unless it resembles a known one', () => {
    assert.deepEqual(warnings('--config-file f', file('x-comment: hello\nname: m\n')), [
      'unknown key "x-comment" in f is ignored',
    ]);
  });

  test('accepts upper case, repeated keys and merged mappings', () => {
    assert.equal(inFile('NAME: x').name, 'x');
    assert.equal(inFile('name: a\nname: b').name, 'b');
    assert.equal(inFile('x-all: &all {name: m}\n<<: *all\n').name, 'm');
  });

  test('accepts all keys of the groups for TLS and sockets', () => {
    const keys =
      'cert-file: c, key-file: k, client-cert-file: c, client-key-file: k, client-cert-auth: yes, trusted-ca-file: a, auto-tls: no, skip-client-san-verification: on';
    const text = `client-transport-security: {${keys}, allowed-cn: [x, y]}
peer-transport-security: {${keys}, allowed-hostname: [h]}
socket-options: {reuse-port: yes, reuse-address: true}`;
    const { clientTls, peerTls } = inFile(text);
    assert.deepEqual(clientTls!.allowedNames, { kind: 'commonName', names: ['x', 'y'] });
    assert.deepEqual(peerTls!.allowedNames, { kind: 'hostname', names: ['h'] });
    assert.equal(peerTls!.checksAddress, false);
    assert.ok(
      warnings('--config-file f', file(text)).some((one) =>
        one.startsWith('reuse-port in socket-options of f'),
      ),
    );
  });
});

describe('values of a configuration file', () => {
  test('accepts the booleans of YAML 1.1', () => {
    for (const word of ['yes', 'on', 'Y', 'True', 'true'])
      assert.equal(inFile(`pre-vote: ${word}`).preVote, true);
    for (const word of ['no', 'off', 'n', 'Off', 'FALSE'])
      assert.equal(inFile(`pre-vote: ${word}`).preVote, false);
    // A name stays text, even if it looks like a boolean.
    for (const name of ['on', '007', '1e3', '2024-01-01']) assert.equal(inFile(`name: ${name}`).name, name);
  });

  test('accepts numbers in every form', () => {
    for (const number of [
      '1500',
      '1_500',
      '0x5dc',
      '0o2734',
      '02734',
      '0b10111011100',
      '1.5e3',
      '1500.0',
      '"1500"',
    ])
      assert.equal(inFile(`election-timeout: ${number}`).electionTimeoutMs, 1500, number);
    assert.equal(inFile('quota-backend-bytes: 8.589934592e+09').storeBytesMax, 8_589_934_592);
    assert.equal(inFile('grpc-keepalive-min-time: 5e9').keepalive.minTimeMs, 5_000);
    assert.match(refused('--config-file f', file('election-timeout: 1.5')).message, /must be a whole number/);
  });

  test('accepts UTF-8 and UTF-16, with and without a byte-order mark, and all line ends', () => {
    const text = 'name: caf\u00e9\npre-vote: false\n';
    const littleEndian = Buffer.from(text, 'utf16le');
    const bigEndian = Buffer.from(text, 'utf16le').swap16();
    const mark = Buffer.from('\ufeff', 'utf16le');
    for (const content of [
      Buffer.from(text),
      Buffer.from(`\ufeff${text}`),
      Buffer.concat([mark, littleEndian]),
      Buffer.concat([Buffer.from(mark).swap16(), bigEndian]),
      littleEndian,
      bigEndian,
      Buffer.from(text.replaceAll('\n', '\r\n')),
      Buffer.from(text.replaceAll('\n', '\r')),
    ]) {
      const { name, preVote } = inFile(content);
      assert.deepEqual([name, preVote], ['caf\u00e9', false]);
    }
    assert.equal(
      refused('--config-file f', file(Buffer.from('pre-vote: no\nname: caf\u00e9', 'latin1'))).message,
      'f is neither UTF-8 nor UTF-16 (line 2). Save it as UTF-8.',
    );
    assert.match(refused('--config-file f', file('name: x\0')).message, /control characters/);
    assert.match(
      refused('--config-file f', file('name: x\npre-vote:\u00a0no')).message,
      /Line 2 has a no-break space: type a blank in its place\.$/,
    );
  });
});

describe('values from any source', () => {
  test('accepts whole numbers and durations in Go’s formats', () => {
    assert.equal(accepted('--snapshot-count 10_000').snapshotCount, 10_000);
    assert.equal(accepted('--snapshot-count 010').snapshotCount, 8);
    assert.equal(
      accepted('--quota-backend-bytes 9223372036854775807').storeBytesMax,
      Number.MAX_SAFE_INTEGER,
    );
    for (const wrong of ['08', '1__0', '1_', '0x', '1e3', '18446744073709551616'])
      assert.match(refused(`--snapshot-count ${wrong}`).message, /must be a whole number/, wrong);
    assert.equal(accepted('--grpc-keepalive-min-time 5\u03bcs').keepalive.minTimeMs, 0.005);
    assert.equal(accepted('--grpc-keepalive-min-time -5s').keepalive.minTimeMs, 0);
  });

  test('parses URLs as Go does', () => {
    const advertised = (url: string) => accepted(`--advertise-client-urls ${url}`).advertiseClientUrls;
    for (const url of [
      'http://u:p@10.0.0.1:2379',
      'http://10.0.0.1:2379?x=1',
      'http://[fe80::1%25eth0]:2379',
      'http://a_b:2379',
      'http://Example.COM:2379',
      'http://10.0.0.1:02379',
      'unix:/run/x.sock',
      'unix:x.sock',
      'unixs:///run/x',
    ])
      assert.deepEqual(advertised(url), [url]);
    assert.deepEqual(advertised('HTTP://a:1#'), ['http://a:1']);
    assert.deepEqual(advertised('http://b:1,http://a:1,http://b:1'), ['http://a:1', 'http://b:1']);
    assert.deepEqual(advertised('http://\u00e4.example:1'), ['http://%C3%A4.example:1']);
    for (const wrong of [
      'http://a',
      'http://:1',
      'http:a:1',
      '//a:1',
      'a:1',
      'http://::1:1',
      'http://a b:1',
      'ftp://a:1',
    ])
      refused(['--advertise-client-urls', wrong]);
  });

  test('accepts spaces in lists, and extra commas in --initial-cluster', () => {
    const { founders } = accepted([
      '--name=a',
      '--initial-cluster=,a=http://localhost:2380 , b=http://b:1,,',
    ]);
    assert.deepEqual(
      founders.map(({ name, peerUrls }) => `${name}=${peerUrls}`),
      ['a=http://localhost:2380', 'b=http://b:1'],
    );
  });

  test('an empty value means the default, except for names and --initial-cluster', () => {
    assert.deepEqual(accepted('--advertise-client-urls=').advertiseClientUrls, ['http://localhost:2379']);
    assert.equal(accepted('--log-level= --auth-token=').log.level, 'info');
    const twice = '--advertise-client-urls=http://a:1 --advertise-client-urls=';
    assert.deepEqual(accepted(twice).advertiseClientUrls, ['http://a:1']);
    refused('--name=');
    refused('--initial-cluster=');
    // The token changes the IDs.
    assert.notEqual(accepted('--initial-cluster-token=').clusterId, accepted('').clusterId);
  });

  test('accepts environment files written by Windows or for Docker', () => {
    const environment = { ETCD_NAME: 'm\r', ETCD_PRE_VOTE: 'false\r', ETCD_SNAPSHOT_COUNT: '5 ' };
    const { name, preVote, snapshotCount } = accepted('', { environment });
    assert.deepEqual([name, preVote, snapshotCount], ['m', false, 5]);
    const quoted = { ETCD_INITIAL_CLUSTER: '"default=http://localhost:2380"', ETCD_SNAPSHOT_COUNT: "'7'" };
    assert.equal(accepted('', { environment: quoted }).snapshotCount, 7);
  });

  test('accepts every feature gate of etcd 3.7', () => {
    const gates = 'FastLeaseKeepAlive=true,PriorityRequest=false';
    assert.deepEqual(warnings(`--feature-gates ${gates}`), []);
    assert.equal(warnings('--feature-gates FastLeaseKeepAlive=false,PriorityRequest=true').length, 2);
  });

  test('accepts log levels in any case, warning and dpanic; systemd/journal means stderr', () => {
    assert.equal(accepted('--log-level DEBUG').log.level, 'debug');
    assert.equal(accepted('--log-level warning').log.level, 'warn');
    assert.deepEqual(accepted('--log-outputs systemd/journal,stderr').log.outputs, ['stderr']);
  });
});

describe('advertised addresses', () => {
  const listening = 'name: x\nlisten-client-urls: http://0.0.0.0:2379\nlisten-peer-urls: http://0.0.0.0:2390';

  test('default to the machine’s address if the member listens on all addresses', () => {
    const { advertiseClientUrls, advertisePeerUrls, founders } = accepted('--config-file f', {
      ...file(listening),
      defaultHost: '10.0.0.7',
    });
    assert.deepEqual(advertiseClientUrls, ['http://10.0.0.7:2379']);
    assert.deepEqual(advertisePeerUrls, ['http://10.0.0.7:2390']);
    assert.deepEqual(founders[0]!.peerUrls, ['http://10.0.0.7:2390']);
  });

  test('default to localhost, as in etcd, without a default route or with one listen address', () => {
    assert.deepEqual(inFile(listening).advertiseClientUrls, ['http://localhost:2379']);
    const one = { ...file('listen-client-urls: http://10.0.0.1:2379'), defaultHost: '10.0.0.7' };
    assert.deepEqual(accepted('--config-file f', one).advertiseClientUrls, ['http://localhost:2379']);
  });
});

describe('for a member with data, errors in the flags that found or join a cluster are only warnings', () => {
  for (const line of [
    '--name a --initial-cluster b=http://b:1',
    '--name a --initial-cluster a=http://a:1',
    '--name a --initial-cluster nonsense',
    '--discovery-srv example.org --initial-cluster a=http://a:1',
  ])
    test(line, () => {
      refused(line);
      assert.deepEqual(accepted(line, { hasData: true }).founders, []);
      assert.match(warnings(line, { hasData: true })[0]!, /^ignored, because this member has data: /);
    });
});
