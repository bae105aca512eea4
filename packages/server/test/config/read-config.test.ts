/** The configuration from flags, environment and file: precedence, limits and errors are etcd’s. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { accepted, read, refused, warnings } from './read.ts';

const LISTEN = '--listen-client-urls http://127.0.0.1:1 --advertise-client-urls http://127.0.0.1:1';

describe('sources', () => {
  test('without any, a single member on etcd’s ports', () => {
    const config = accepted('');
    assert.equal(config.name, 'default');
    assert.equal(config.dataDirectory, '/home/me/default.etcd');
    assert.deepEqual(config.listenClientUrls, ['http://localhost:2379']);
    assert.deepEqual(config.listenPeerUrls, ['http://localhost:2380']);
    assert.equal(config.electionTimeoutMs, 1000);
    assert.equal(config.heartbeatMs, 100);
    assert.equal(config.requestBytesMax, 1_572_864);
    assert.equal(config.jsonGateway, true);
    assert.deepEqual(config.log, { level: 'info', format: 'auto', outputs: ['default'] });
  });

  test('accept flags with a blank, = or one dash, and booleans without a value; the last one counts', () => {
    assert.equal(accepted('--name a').name, 'a');
    assert.equal(accepted('--name=a').name, 'a');
    assert.equal(accepted('-name=a').name, 'a');
    assert.equal(accepted('--data-dir=/a=b').dataDirectory, '/a=b');
    assert.equal(accepted('--name a --name b').name, 'b');
    assert.equal(accepted('--pre-vote --name a').preVote, true);
    assert.equal(accepted('--pre-vote=false').preVote, false);
    assert.equal(accepted('--pre-vote=F').preVote, false);
    assert.equal(accepted('--enable-grpc-gateway=false').jsonGateway, false);
  });

  test('a flag overrides the environment, which overrides the default', () => {
    const environment = { ETCD_NAME: 'from-environment', ETCD_SNAPSHOT_COUNT: '7' };
    const config = accepted('--name from-flag', { environment });
    assert.equal(config.name, 'from-flag');
    assert.equal(config.snapshotCount, 7);
    assert.equal(accepted('', { environment }).name, 'from-environment');
    assert.equal(accepted('', { environment: { ETCD_NAME: '' } }).name, 'default');
  });

  test('with a file, flags and environment are ignored, and a warning lists them', () => {
    const given = {
      files: { 'member.yaml': 'name: from-file\nelection-timeout: 2000\n' },
      environment: { ETCD_NAME: 'from-environment', ETCD_SNAPSHOT_COUNT: '7' },
    };
    const config = accepted('--config-file member.yaml --name from-flag --heartbeat-interval 50', given);
    assert.equal(config.name, 'from-file');
    assert.equal(config.electionTimeoutMs, 2000);
    assert.equal(config.heartbeatMs, 100);
    assert.equal(config.snapshotCount, 10_000);
    assert.deepEqual(warnings('--config-file member.yaml --name from-flag', given), [
      'member.yaml is the whole configuration: ignored --name, ETCD_NAME, ETCD_SNAPSHOT_COUNT',
    ]);
    const environment = { ETCD_CONFIG_FILE: 'member.yaml' };
    assert.equal(accepted('', { files: given.files, environment }).name, 'from-file');
  });

  test('a file can contain lists, numbers, booleans, and durations in nanoseconds', () => {
    const text = [
      'log-outputs: [stderr, /tmp/a.log]',
      'pre-vote: false',
      'grpc-keepalive-min-time: 7000000000',
      'grpc-keepalive-interval: 1h30m',
      'feature-gates:',
      'data-dir: ""',
    ].join('\n');
    const config = accepted('--config-file f', { files: { f: text } });
    assert.deepEqual(config.log.outputs, ['stderr', '/tmp/a.log']);
    assert.equal(config.preVote, false);
    assert.deepEqual(config.keepalive, { minTimeMs: 7_000, intervalMs: 5_400_000, timeoutMs: 20_000 });
    assert.equal(config.dataDirectory, '/home/me/default.etcd');
    assert.equal(accepted('--config-file f', { files: { f: '{"name": "json"}' } }).name, 'json');
  });

  test('an unknown variable causes only a warning', () => {
    const environment = { ETCD_NAMES: 'x', ETCDCTL_API: '3', PATH: '/bin' };
    assert.deepEqual(warnings('', { environment }), ['unrecognized environment variable ETCD_NAMES']);
  });

  test('accept the earlier, experimental name of a flag', () => {
    const config = accepted('--experimental-watch-progress-notify-interval 1s');
    assert.equal(config.watchProgressIntervalMs, 1_000);
    refused('--experimental-name x');
  });
});

describe('zeros and limits', () => {
  test('an interval or timeout of 0 turns pings off', () => {
    const never = Number.POSITIVE_INFINITY;
    for (const line of ['--grpc-keepalive-interval 0s', '--grpc-keepalive-timeout 0']) {
      const { intervalMs, timeoutMs } = accepted(line).keepalive;
      assert.deepEqual([intervalMs, timeoutMs], [never, never]);
    }
  });

  test('progress of watches: 0 is the default, and the interval has limits', () => {
    const interval = (text: string) =>
      accepted(`--watch-progress-notify-interval ${text}`).watchProgressIntervalMs;
    assert.equal(interval('0s'), 600_000);
    assert.equal(interval('1ms'), 100);
    assert.equal(interval('100000h'), 2 ** 31 - 1);
  });

  test('counts', () => {
    assert.equal(accepted('--max-concurrent-streams 4294967295').concurrentStreamsMax, 4_294_967_295);
    assert.match(refused('--max-concurrent-streams 4294967296').message, /at most 4294967295/);
    assert.equal(accepted('--max-concurrent-streams 0').concurrentStreamsMax, 4_294_967_295);
    assert.equal(accepted('--snapshot-count 0').snapshotCount, 10_000);
    assert.match(refused('--snapshot-count -1').message, /at least 0/);
    refused('--snapshot-count 1e3');
  });

  test('quota: 0 is etcd’s default, a negative number means none, and a very large one causes a warning', () => {
    const quota = (text: string) => accepted(`--quota-backend-bytes ${text}`).storeBytesMax;
    assert.equal(accepted('').storeBytesMax, 2_147_483_648);
    assert.equal(quota('0'), 2_147_483_648);
    assert.equal(quota('-1'), Number.POSITIVE_INFINITY);
    assert.equal(quota('16777216'), 16_777_216);
    assert.deepEqual(warnings('--quota-backend-bytes 8589934592'), []);
    assert.match(warnings('--quota-backend-bytes 8589934593')[0]!, /exceeds the largest recommended quota/);
  });

  test('addresses for metrics: none by default; https needs a certificate', () => {
    assert.deepEqual(accepted('').listenMetricsUrls, []);
    assert.deepEqual(accepted('--listen-metrics-urls http://0.0.0.0:2381').listenMetricsUrls, [
      'http://0.0.0.0:2381',
    ]);
    assert.match(refused('--listen-metrics-urls https://0.0.0.0:2381').message, /cert/);
    assert.match(refused('--listen-metrics-urls http://metrics.example:2381').message, /expected IP in URL/);
  });

  test('addresses for HTTP/1.1: none by default, and different from those for gRPC', () => {
    assert.deepEqual(accepted('').listenClientHttpUrls, []);
    const { listenClientHttpUrls } = accepted(
      '--listen-client-http-urls http://0.0.0.0:2381,http://0.0.0.0:2382',
    );
    assert.deepEqual(listenClientHttpUrls, ['http://0.0.0.0:2381', 'http://0.0.0.0:2382']);
    assert.equal(
      refused('--listen-client-http-urls http://localhost:2379').message,
      'cannot bind both --listen-client-urls and --listen-client-http-urls on the same url http://localhost:2379',
    );
    assert.match(
      refused('--listen-client-http-urls https://localhost:2381').message,
      /for client url https:/,
    );
  });

  test('limits on clients: 0 means no limit', () => {
    const limits = (text: string) => {
      const { connectionsMax, connectionsPerAddressMax, requestsPerSecondMax } = accepted(text);
      return [connectionsMax, connectionsPerAddressMax, requestsPerSecondMax];
    };
    assert.deepEqual(limits(''), [undefined, 10_000, Number.POSITIVE_INFINITY]);
    assert.deepEqual(
      limits(
        '--max-client-connections 50 --max-client-connections-per-address 5 --max-requests-per-second 7',
      ),
      [50, 5, 7],
    );
    assert.equal(limits('--max-client-connections-per-address 0')[1], Number.POSITIVE_INFINITY);
    refused('--max-requests-per-second -1');
  });

  test('--wal-dir: an absolute path, and not the data directory', () => {
    assert.equal(accepted('').journalDirectory, undefined);
    assert.equal(accepted('--wal-dir wal').journalDirectory, '/home/me/wal');
    assert.equal(accepted('--data-dir d --wal-dir /disk/wal').journalDirectory, '/disk/wal');
    assert.equal(accepted('--data-dir d --wal-dir d/journal').journalDirectory, undefined);
    assert.match(refused('--data-dir d --wal-dir ./d').message, /another directory than --data-dir/);
  });

  test('Unix sockets: everything after the scheme is the path', () => {
    const { listenClientUrls, listenMetricsUrls, founders } = accepted(
      '--listen-client-urls unix://m1.example:2379,unix:///run/synod.sock --advertise-client-urls unix://x:1 --listen-metrics-urls unix:///run/m --initial-advertise-peer-urls unix://a:1 --initial-cluster default=unix://a:1,b=unix:///run/b',
    );
    assert.deepEqual(listenClientUrls, ['unix:///run/synod.sock', 'unix://m1.example:2379']);
    assert.deepEqual(listenMetricsUrls, ['unix:///run/m']);
    assert.deepEqual(
      founders.map(({ peerUrls }) => peerUrls),
      [['unix://a:1'], ['unix:///run/b']],
    );
    const [warning] = warnings(
      '--cert-file a --key-file b --listen-client-urls unix://a:1 --advertise-client-urls unix://a:1',
    );
    assert.match(warning!, /^scheme is unix while key and cert files are present/);
  });

  test('certificates that let in more than they seem to get a warning', () => {
    const about = (flags: string) =>
      warnings(`--cert-file a --key-file b --peer-cert-file a --peer-key-file b ${flags}`)
        .filter((text) => text.includes('authority'))
        .join();
    assert.match(about('--client-cert-auth'), /every public authority/);
    assert.match(about('--trusted-ca-file c --peer-trusted-ca-file c'), /a client can connect as a member/);
    assert.equal(about('--trusted-ca-file c --peer-trusted-ca-file c --peer-cert-allowed-cn m'), '');
    assert.equal(about('--client-cert-auth --trusted-ca-file c --peer-trusted-ca-file d'), '');
  });

  test('automatic compaction: hours, a duration, or revisions; 0 means none', () => {
    const plan = (text: string) => accepted(text).autoCompaction;
    assert.equal(plan(''), undefined);
    assert.equal(plan('--auto-compaction-mode revision'), undefined);
    assert.deepEqual(plan('--auto-compaction-retention 10'), { kind: 'periodic', periodMs: 36_000_000 });
    assert.deepEqual(plan('--auto-compaction-retention 30m'), { kind: 'periodic', periodMs: 1_800_000 });
    assert.deepEqual(plan('--auto-compaction-mode revision --auto-compaction-retention 1000'), {
      kind: 'revision',
      revisions: 1000,
    });
    for (const wrong of [
      '--auto-compaction-mode hourly',
      '--auto-compaction-retention ten',
      '--auto-compaction-retention -1',
      '--auto-compaction-mode revision --auto-compaction-retention 1h',
    ])
      refused(wrong);
  });

  test('corruption checks: off by default; turned on by feature gates or their former flags', () => {
    const checks = (text: string) => accepted(text).corruptionChecks;
    const none = { atStart: false, periodMs: undefined, compactionPeriodMs: undefined };
    assert.deepEqual(checks(''), none);
    assert.deepEqual(checks('--corrupt-check-time 0s --compact-hash-check-time 5m'), none);
    assert.deepEqual(checks('--corrupt-check-time 4h'), { ...none, periodMs: 14_400_000 });
    assert.deepEqual(checks('--experimental-corrupt-check-time 1s'), { ...none, periodMs: 1_000 });
    const started = { ...none, atStart: true };
    assert.deepEqual(checks('--feature-gates InitialCorruptCheck=true'), started);
    assert.deepEqual(checks('--experimental-initial-corrupt-check'), started);
    const compacted = { ...none, compactionPeriodMs: 60_000 };
    assert.deepEqual(checks('--feature-gates=CompactHashCheck=t,InitialCorruptCheck=false'), compacted);
    assert.deepEqual(checks('--experimental-compact-hash-check-enabled=true'), compacted);
    assert.deepEqual(checks('--feature-gates CompactHashCheck=false,AllAlpha=true'), started);
    assert.match(
      refused('--feature-gates CompactHashCheck=true --compact-hash-check-time 0s').message,
      /--compact-hash-check-time must be >0/,
    );
    assert.match(refused('--feature-gates Magic=true').message, /unrecognized feature gate: Magic/);
    for (const wrong of ['CompactHashCheck', 'CompactHashCheck=maybe', 'CompactHashCheck=true=false'])
      refused(`--feature-gates ${wrong}`);
    assert.deepEqual(warnings('--feature-gates TxnModeWriteWithSharedBuffer=true,LeaseCheckpoint=false'), []);
    assert.match(warnings('--feature-gates LeaseCheckpoint=true')[0]!, /changes nothing in Synod/);
  });

  test('limits for slow requests, by current and earlier names, and --metrics', () => {
    assert.deepEqual(accepted('').slowRequests, { applyMs: 100, requestMs: 300 });
    assert.equal(accepted('').timesCalls, false);
    assert.deepEqual(
      accepted('--warning-apply-duration 1s --experimental-warning-unary-request-duration 0s').slowRequests,
      { applyMs: 1_000, requestMs: 0 },
    );
    assert.equal(accepted('--metrics extensive').timesCalls, true);
    assert.equal(accepted('--metrics full').timesCalls, false);
    assert.match(warnings('--metrics full')[0]!, /using basic, not "full"/);
    refused('--warning-apply-duration 5');
  });

  test('the election timeout is at least five heartbeats and at most 50 s', () => {
    assert.equal(accepted('--election-timeout 500').electionTimeoutMs, 500);
    assert.match(refused('--election-timeout 499').message, /at least as 5 times/);
    assert.equal(accepted('--election-timeout 50000').electionTimeoutMs, 50_000);
    assert.match(refused('--election-timeout 50001').message, /too long/);
  });
});

describe('errors name the flag, the problem and the remedy', () => {
  const cases: readonly (readonly [line: string, words: RegExp])[] = [
    ['--data-di x', /^unknown flag --data-di\. Did you mean --data-dir\? See 'synod start --help'\.$/],
    ['--zzzzzzzzz x', /^unknown flag --zzzzzzzzz\. See/],
    ['--name', /^flag needs an argument: --name$/],
    ['extra', /^'extra' is not a valid flag/],
    ['--pre-vote=maybe', /^invalid value "maybe" for --pre-vote: it must be true or false$/],
    ['--grpc-keepalive-interval 5', /^invalid value "5" .* it must be a duration such as/],
    ['--log-level loud', /debug, info, warn, error, panic or fatal$/],
    ['--log-outputs default,stdout', /cannot combine default with others/],
    ['--initial-cluster-state old', /it must be new or existing$/],
    ['--consensus zab', /it must be raft or paxos$/],
    ['--name=', /must not be empty/],
    ['--name=a=b', /--name must not contain , or =/],
    ['--listen-peer-urls foo', /URL scheme must be http/],
    [
      '--listen-peer-urls https://127.0.0.1:1',
      /^TLS key\/cert \(--peer-cert-file, --peer-key-file\) must be provided for peer url https:/,
    ],
    ['--listen-client-urls https://127.0.0.1:1 --advertise-client-urls https://127.0.0.1:1', /HTTPS/],
    [
      '--initial-cluster default=http://localhost:2380,b=https://b:2380',
      /must be provided for peer url https:\/\/b:2380/,
    ],
    [
      '--cert-file a --listen-metrics-urls https://127.0.0.1:1',
      /^KeyFile and CertFile must both be present\[key: , cert: \/home\/me\/a\]/,
    ],
    ['--tls-min-version TLS1.1', /unexpected TLS version "TLS1.1" \(must be one of: TLS1.2, TLS1.3\)/],
    ['--tls-min-version TLS1.3 --tls-max-version TLS1.2', /min version \(TLS1.3\) is greater than/],
    ['--tls-min-version TLS1.3 --cipher-suites X', /when only TLS1.3 is enabled/],
    ['--cipher-suites X', /^unexpected TLS cipher suite "X"$/],
    ['--auto-tls --self-signed-cert-validity 0', /it should be greater than 0/],
    [
      '--peer-auto-tls --peer-cert-allowed-cn a --peer-cert-allowed-hostname b',
      /mutually exclusive \(cns=\["a"\], hostnames=\["b"\]\)/,
    ],
    ['--listen-peer-urls unix://', /has the form "unix:\/\/HOST:PORT", "unix:\/\/\/PATH" or "unix:\/PATH"/],
    ['--listen-peer-urls unix:///tmp/', /has the form/],
    ['--listen-peer-urls unixs://x:1', /must be provided for peer url unixs:\/\/x:1/],
    ['--listen-metrics-urls unixs:///x', /must be provided for metrics secure url unixs:\/\/\/x/],
    ['--initial-cluster default=http://localhost:2380,b=unixs://b:1', /for peer url unixs:\/\/b:1/],
    ['--cors unix:///tmp/page', /--cors can only have http:\/\/ and https:\/\/ origins/],
    ['--listen-peer-urls http://127.0.0.1', /does not have the form "host:port"/],
    ['--listen-peer-urls http://127.0.0.1:70000', /does not have the form "host:port"/],
    ['--listen-peer-urls http://127.0.0.1:1/x', /must not contain a path/],
    ['--listen-peer-urls http://example.com:1', /^expected IP in URL for binding/],
    ['--listen-client-urls http://127.0.0.1:1', /--advertise-client-urls is required/],
    ['--listen-client-urls foo', /URL scheme must be/],
    ['--config-file nowhere', /^cannot read the configuration file nowhere: no such file$/],
  ];
  for (const [line, words] of cases) {
    test(line, () => {
      assert.match(refused(line).message, words);
    });
  }

  test('name the variable as the user wrote it', () => {
    assert.match(refused('', { environment: { ETCD_PRE_VOTE: 'maybe' } }).message, /for ETCD_PRE_VOTE:/);
  });

  const files: readonly (readonly [text: string, words: RegExp])[] = [
    ['a: [', /^f is not YAML: /],
    ['- name', /must hold flags and their values/],
    ['nam: x', /^unknown key "nam" in f\. Did you mean name\?$/],
    ['name: {a: 1}', /name in f must be a single value or a list/],
    ['config-file: g', /cannot name another one/],
    ['client-transport-security: {auto-tsl: true}', /unknown key "auto-tsl" in client-transport-security/],
    ['client-transport-security: 1', /client-transport-security must hold flags/],
    ['election-timeout: soon', /invalid value "soon" for election-timeout in f: it must be a whole number/],
    ['discovery: x', /^discovery in f is from an earlier version of etcd \(given: "x"\): it selected/],
    ['discovery-config: {client: {end-points: a}}', /unknown key "client\.end-points" in discovery-config/],
  ];
  for (const [text, words] of files) {
    test(`file: ${text}`, () => {
      assert.match(refused('--config-file f', { files: { f: text } }).message, words);
    });
  }
});

describe('flags that etcd has removed, and that are errors', () => {
  test('say what to use instead', () => {
    assert.equal(
      refused('--discovery=http://d').message,
      '--discovery is from an earlier version of etcd (given: "http://d"): it selected etcd’s v2 discovery, which no longer exists. Use --discovery-token and --discovery-endpoints.',
    );
    refused('', { environment: { ETCD_DISCOVERY: 'x' } });
  });

  test('are accepted with their default', () => {
    assert.ok(read(`${LISTEN} --max-learners=1 --auto-tls=false --cors=* --force-new-cluster=false`).ok);
    assert.ok(read(['--cert-file', '']).ok);
  });
});

describe('flags without effect', () => {
  test('are accepted; a value other than the default causes a warning', () => {
    assert.deepEqual(warnings('--max-wals 5 --unsafe-no-fsync=false'), []);
    assert.deepEqual(warnings('--unsafe-no-fsync'), [
      '--unsafe-no-fsync "true" changes nothing in Synod: every acknowledged write is synced',
    ]);
    assert.deepEqual(warnings('', { environment: { ETCD_MAX_WALS: '0' } }), [
      'ETCD_MAX_WALS "0" changes nothing in Synod: a journal segment is deleted when the log is trimmed beyond it',
    ]);
  });
});

describe('web access', () => {
  const access = (line: string) => accepted(`${LISTEN} ${line}`).webAccess;

  test('--cors accepts origins with default ports, as etcd requires, and drops these ports, as browsers do', () => {
    assert.equal(access('').origins, 'any');
    assert.equal(access('--cors *').origins, 'any');
    assert.deepEqual(
      access('--cors http://b.example:80,https://a.example:8443,http://b.example:80').origins,
      ['http://b.example', 'https://a.example:8443'],
    );
    assert.match(refused('--cors http://a.example').message, /does not have the form "host:port"/);
    assert.match(refused('--cors *,http://a:1').message, /URL scheme must be http/);
    refused('--cors foo');
  });

  test('--host-whitelist accepts hosts; a * allows all', () => {
    assert.equal(access('').hosts, 'any');
    assert.equal(access('--host-whitelist a,*').hosts, 'any');
    assert.deepEqual(access('--host-whitelist a.example,::1').hosts, ['a.example', '::1']);
    assert.deepEqual(
      accepted('--config-file f', { files: { f: 'host-whitelist: a\ncors: http://b:1' } }).webAccess,
      { origins: ['http://b:1'], hosts: ['a'] },
    );
  });
});

describe('auth', () => {
  test('has etcd’s defaults, and accepts other values', () => {
    assert.deepEqual(accepted(LISTEN).auth, {
      tokens: { kind: 'simple' },
      simpleTokenTtlMs: 300_000,
      bcryptCost: 10,
    });
    const { auth } = accepted(
      `${LISTEN} --auth-token jwt,sign-method=ES256,pub-key=k.pem --auth-token-ttl 60 --bcrypt-cost 12`,
    );
    assert.deepEqual([auth.tokens.kind, auth.simpleTokenTtlMs, auth.bcryptCost], ['jwt', 60_000, 12]);
  });

  test('refuses invalid values', () => {
    assert.match(refused('--auth-token=other').message, /--auth-token: it must be simple, or jwt/);
  });

  test('as in etcd, an invalid cost and a lifetime of 0 mean the default', () => {
    for (const cost of [3, 32]) {
      assert.equal(accepted(`--bcrypt-cost=${cost}`).auth.bcryptCost, 10);
      assert.match(warnings(`--bcrypt-cost=${cost}`)[0]!, /must be from 4 to 31 .* using 10 instead/);
    }
    assert.equal(accepted('--auth-token-ttl=0').auth.simpleTokenTtlMs, 300_000);
  });
});

describe('TLS', () => {
  const files = '--cert-file c.pem --key-file k.pem';

  test('combines certificate, CA and --client-cert-auth as etcd does', () => {
    assert.equal(accepted('').clientTls, undefined);
    const plain = accepted(files).clientTls!;
    assert.deepEqual(plain.own, { certificateFile: '/home/me/c.pem', keyFile: '/home/me/k.pem' });
    assert.equal(plain.requiresCertificate, false);
    // A CA alone also requires certificates, but their common names are not users.
    const trusting = accepted(`${files} --trusted-ca-file ca.pem`).clientTls!;
    assert.deepEqual([trusting.requiresCertificate, trusting.commonNameIsUser], [true, false]);
    const asking = accepted(`${files} --trusted-ca-file ca.pem --client-cert-auth`).clientTls!;
    assert.deepEqual([asking.requiresCertificate, asking.commonNameIsUser], [true, true]);
  });

  test('certificates of members must match their addresses, unless the flag turns this off', () => {
    const peers = '--peer-cert-file c.pem --peer-key-file k.pem --peer-client-cert-auth';
    assert.equal(accepted(peers).peerTls!.checksAddress, true);
    for (const flag of [
      'peer-skip-client-san-verification',
      'experimental-peer-skip-client-san-verification',
    ])
      assert.equal(accepted(`${peers} --${flag}`).peerTls!.checksAddress, false);
    const text = 'peer-transport-security: {cert-file: /c, key-file: /k, skip-client-san-verification: true}';
    assert.equal(accepted('--config-file f', { files: { f: text } }).peerTls!.checksAddress, false);
    assert.equal(accepted(`${files} --client-cert-auth`).clientTls!.checksAddress, false);
  });

  test('with self-signed certificates, flags about verification are ignored with a warning', () => {
    const line =
      '--peer-auto-tls --peer-cert-allowed-cn m1 --peer-crl-file crl --peer-client-cert-auth --peer-trusted-ca-file ca';
    const { requiresCertificate, allowedNames, revocationFile, authoritiesFile } = accepted(line).peerTls!;
    assert.deepEqual(
      [requiresCertificate, allowedNames, revocationFile, authoritiesFile],
      [false, undefined, undefined, undefined],
    );
    assert.deepEqual(
      warnings(line).filter((warning) => warning.startsWith('ignoring')),
      ['peer-trusted-ca-file', 'peer-client-cert-auth', 'peer-crl-file', 'peer-cert-allowed-cn'].map(
        (flag) => `ignoring --${flag}, because --peer-auto-tls turns off the verification of certificates`,
      ),
    );
    assert.deepEqual(
      warnings('--peer-auto-tls').filter((warning) => warning.startsWith('ignoring')),
      [],
    );
  });

  test('TLS versions and cipher suites apply to clients and peers', () => {
    const { clientTls, peerTls } = accepted(
      `${files} --peer-auto-tls --tls-max-version TLS1.2 --cipher-suites TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`,
    );
    for (const tls of [clientTls!, peerTls!]) {
      assert.deepEqual([tls.versionMin, tls.versionMax], ['TLSv1.2', 'TLSv1.2']);
      assert.match(tls.ciphers!, /:ECDHE-RSA-AES128-GCM-SHA256$/);
    }
  });

  test('a self-signed certificate is in the data directory and covers the listen addresses', () => {
    const { clientTls } = accepted(
      '--auto-tls --listen-client-urls https://127.0.0.1:1,https://[::1]:1 --advertise-client-urls https://a:1',
    );
    assert.equal(clientTls!.own.keyFile, '/home/me/default.etcd/fixtures/client/key.pem');
    assert.deepEqual(clientTls!.selfSigning, { hosts: ['127.0.0.1', '::1'], validityYears: 1 });
  });

  test('a configuration file has them in two groups', () => {
    const text =
      'peer-transport-security: {cert-file: /c, key-file: /k, client-cert-auth: true, allowed-cn: x}';
    const { peerTls } = accepted('--config-file f', { files: { f: text } });
    assert.equal(peerTls!.requiresCertificate, true);
    assert.deepEqual(peerTls!.allowedNames, { kind: 'commonName', names: ['x'] });
  });

  test('addresses without TLS beside a certificate work, with a warning', () => {
    assert.match(warnings(files).join(), /scheme is HTTP while key and cert files are present/);
  });
});
