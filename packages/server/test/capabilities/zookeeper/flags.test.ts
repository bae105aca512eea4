/** The settings of ZooKeeper: from a zoo.cfg, from a flag, and what is wrong with them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ZooKeeperSettings } from '../../../src/capabilities/zookeeper/settings/settings.ts';
import { accepted, refused, warnings } from '../../config/read.ts';

const ZOO_CFG = `
# The number of milliseconds of each tick
tickTime=1000
initLimit = 10
dataDir=/var/lib/zookeeper
clientPort=2181
secureClientPort: 2281
secureClientPortAddress=::1
4lw.commands.whitelist=stat, ruok, \\
    mntr
zookeeper.extendedTypesEnabled=true
enforceQuota=yes
DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=
DigestAuthenticationProvider.digestAlg=SHA-256
znode.container.checkIntervalMs=5000
server.1=zk1:2888:3888
maxClientCnxn=5
`;

const TLS = ['--cert-file=c.pem', '--key-file=k.pem'];
const files = { '/home/me/zoo.cfg': ZOO_CFG };

const settingsOf = (...given: Parameters<typeof accepted>) =>
  accepted(...given).capabilities['zookeeper'] as ZooKeeperSettings | undefined;

test('without an address there are no ZooKeeper clients', () => {
  assert.equal(settingsOf([]), undefined);
  assert.equal(settingsOf(['--zookeeper-settings=tickTime=500']), undefined);
});

test('a zoo.cfg is read as by ZooKeeper', () => {
  const config = accepted(['--zookeeper-config-file=zoo.cfg', ...TLS], { files });
  const zookeeper = config.capabilities['zookeeper'] as ZooKeeperSettings | undefined;
  assert.deepEqual(zookeeper?.listenUrls, ['http://0.0.0.0:2181', 'https://[::1]:2281']);
  assert.deepEqual(config.listenExtraUrls, zookeeper?.listenUrls);
  assert.deepEqual(
    [zookeeper?.minSessionTimeoutMs, zookeeper?.maxSessionTimeoutMs, config.paces?.znodeReapIntervalMs],
    [2_000, 20_000, 5_000],
  );
  assert.deepEqual(zookeeper?.allowedWords, new Set(['stat', 'ruok', 'mntr', 'srvr']));
  assert.deepEqual([zookeeper?.extendedTypes, zookeeper?.enforcesQuotas], [true, true]);
  assert.equal(zookeeper?.digestAlgorithm, 'sha256');
  assert.equal(zookeeper?.superDigest, 'super:D/InIHSb7yEEbrWz8b9l71RjZJU=');
});

test('settings without meaning, and unknown ones, are named in warnings', () => {
  const said = warnings(['--zookeeper-config-file=zoo.cfg', ...TLS], { files });
  assert.ok(
    said.includes('these settings of ZooKeeper change nothing in Synod: initLimit, dataDir, server.1'),
    said.join('\n'),
  );
  assert.ok(said.includes('unknown settings of ZooKeeper are ignored: maxClientCnxn'));
});

test('flags override the file', () => {
  const zookeeper = settingsOf(
    [
      '--zookeeper-config-file=zoo.cfg',
      '--zookeeper-settings=tickTime=3000; admin.serverPort=8080',
      '--listen-zookeeper-urls=tcp://127.0.0.1:4181',
    ],
    { files },
  );
  assert.deepEqual(zookeeper?.listenUrls, ['http://127.0.0.1:4181']);
  assert.equal(zookeeper?.minSessionTimeoutMs, 6_000);
  assert.deepEqual(zookeeper?.admin, { url: 'http://0.0.0.0:8080', path: '/commands' });
});

test('sessions outlive elections', () => {
  const zookeeper = settingsOf([
    '--listen-zookeeper-urls=tcp://127.0.0.1:2181',
    '--election-timeout=4000',
    '--zookeeper-settings=minSessionTimeout=1000;maxSessionTimeout=2000',
  ]);
  assert.deepEqual([zookeeper?.minSessionTimeoutMs, zookeeper?.maxSessionTimeoutMs], [6_000, 6_000]);
});

for (const [settings, problem] of [
  ['tickTime=fast', /tickTime in --zookeeper-settings: it must be a whole number/],
  ['tickTime=0', /tickTime in --zookeeper-settings must be at least 1/],
  ['enforceQuota=maybe', /it must be true or false/],
  ['clientPort=70000', /must be at most 65535/],
  ['minSessionTimeout=9000;maxSessionTimeout=8000', /must not be above maxSessionTimeout/],
  ['enforce.auth.enabled=true', /needs enforce\.auth\.schemes/],
  ['DigestAuthenticationProvider.digestAlg=ROT13', /it must be SHA1, /],
  ['tickTime', /must be name=value/],
] as const)
  test(`refuses ${settings}`, () => {
    assert.match(refused([`--zookeeper-settings=${settings}`]).message, problem);
  });

test('refuses TLS without a certificate, and a file that is not there', () => {
  assert.match(refused(['--listen-zookeeper-urls=tls://127.0.0.1:2181']).message, /cert-file/);
  assert.match(refused(['--zookeeper-config-file=none.cfg']).message, /cannot read --zookeeper-config-file/);
});

const withFile = (content: string | Uint8Array) =>
  [['--zookeeper-config-file=zoo.cfg'], { files: { '/home/me/zoo.cfg': content } }] as const;

for (const [what, content, address] of [
  ['the port behind each server', 'server.1=a:2888:3888;2181\nserver.2=b:2888:3888;2181', '0.0.0.0'],
  ['an address behind the server', 'server.1=a:2888:3888:participant;[::1]:2181', '[::1]'],
  ['an address in brackets', 'clientPort=2181\nclientPortAddress=[::1]', '[::1]'],
  ['a folder of Windows', 'dataDir=C:\\\\zk\\\\\r\nclientPort=2181', '0.0.0.0'],
  ['a backslash behind a comment', '# in C:\\zk\\\nclientPort=2181', '0.0.0.0'],
  ['escaped characters', 'clientPort=\\u0032181', '0.0.0.0'],
  ['Latin-1', Buffer.from('# für alle\nclientPort=2181', 'latin1'), '0.0.0.0'],
] as const)
  test(`a zoo.cfg may have ${what}`, () => {
    assert.deepEqual(settingsOf(...withFile(content))?.listenUrls, [`http://${address}:2181`]);
  });

test('a zoo.cfg must say where this member listens', () => {
  assert.match(refused(...withFile('server.1=a:2888:3888')).message, /has no clientPort/);
  assert.match(
    refused(...withFile('server.1=a:1:2;2181\nserver.2=a:3:4;2182')).message,
    /different addresses/,
  );
});

test('values may be written as for ZooKeeper', () => {
  const given = withFile(
    'clientPort=2181\nmaxSessionTimeout=-1\njute.maxbuffer=0x400000\n4lw.commands.whitelist=ruok, *',
  );
  const { maxSessionTimeoutMs, frameBytesMax, allowedWords } = settingsOf(...given)!;
  assert.deepEqual([maxSessionTimeoutMs, frameBytesMax, allowedWords], [40_000, 4_194_304, 'all']);
  assert.match(warnings(...given).join(), /--max-request-bytes=4194304/);
});

const JAAS_FLAGS = '--listen-zookeeper-urls=tcp://127.0.0.1:2181 --zookeeper-jaas-file=/jaas';
const JAAS = String.raw`/* Server { old required user_old="x"; }; */
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_peer="x"; };
Server {
  org.apache.zookeeper.server.auth.DigestLoginModule required
  // user_gone="x"
  username=admin user_super = plain
  user_kafka-1="a//b;} #\"\\é";
};`;

test('reads the users of a JAAS file as editors save it, and the settings about them', () => {
  const read = (file: Buffer | string, settings = '') =>
    accepted(`${JAAS_FLAGS} --zookeeper-settings=${settings}`, { files: { '/jaas': file } }).capabilities[
      'zookeeper'
    ] as ZooKeeperSettings;
  const windows = `\ufeff${JAAS.replaceAll('\n', '\r\n')}`;
  for (const file of [
    JAAS,
    Buffer.from(windows),
    Buffer.from(windows, 'utf16le'),
    Buffer.from(JAAS, 'latin1'),
  ])
    assert.deepEqual(Object.fromEntries(read(file).saslPasswords), {
      super: 'plain',
      'kafka-1': 'a//b;} #"\\é',
    });
  assert.deepEqual(
    [...read(JAAS, 'zookeeper.sasl.serverconfig=QuorumServer').saslPasswords.keys()],
    ['peer'],
  );
  const { saslPasswords, saslSuperUsers, requiredSchemes } = read(
    JAAS,
    'superUser=a;superUser.2=b;sessionRequireClientSASLAuth=true;SASLAuthenticationProvider.superPassword=p',
  );
  assert.deepEqual(
    [saslPasswords.get('super'), saslSuperUsers, requiredSchemes],
    ['p', ['a', 'b'], ['sasl']],
  );
});

test('names the mistake in a JAAS file, and no password', () => {
  for (const [options, expected] of [
    ['user_a="hidden"\n};', /line 3: expected an option, or ;/],
    ['user_a="hidden;\n};', /line 2: expected a value/],
    [`user_a="\${hidden}"; };`, /line 2: expected the password itself/],
    ['useKeyTab=true; };', /no section Server with user_NAME.*no Kerberos/],
  ] as const) {
    const { message } = refused(JAAS_FLAGS, { files: { '/jaas': `Server { Module required\n${options}` } });
    assert.match(message, expected);
    assert.doesNotMatch(message, /hidden/);
  }
});
