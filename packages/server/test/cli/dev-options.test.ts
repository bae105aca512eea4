/** What follows from the options of `synod dev`: ports, directories, flags, and delays before restarts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restartDelays } from '../../src/cli/dev/dev-member.ts';
import { memberSpecs, startFlags } from '../../src/cli/dev/dev-options.ts';
import { accepted } from '../config/read.ts';

const OPTIONS = { members: 3, basePort: 2379, dataDir: '.synod', restart: true, consensus: 'raft' } as const;

test('member i listens on BASE + 10 i for clients and on the next port for peers', () => {
  assert.deepEqual(memberSpecs(OPTIONS), [
    {
      name: 'm1',
      clientUrl: 'http://127.0.0.1:2379',
      peerUrl: 'http://127.0.0.1:2380',
      dataDirectory: '.synod/m1',
      otherUrls: [],
    },
    {
      name: 'm2',
      clientUrl: 'http://127.0.0.1:2389',
      peerUrl: 'http://127.0.0.1:2390',
      dataDirectory: '.synod/m2',
      otherUrls: [],
    },
    {
      name: 'm3',
      clientUrl: 'http://127.0.0.1:2399',
      peerUrl: 'http://127.0.0.1:2400',
      dataDirectory: '.synod/m3',
      otherUrls: [],
    },
  ]);
});

test('further protocols have the ports behind those for peers', () => {
  const specs = memberSpecs({ ...OPTIONS, with: ['consul', 'zookeeper'] });
  const configs = specs.map((spec) => accepted(startFlags(spec, specs, { consensus: 'raft' })));
  for (const [at, { capabilities }] of configs.entries())
    assert.partialDeepStrictEqual(capabilities, {
      zookeeper: { listenUrls: [`http://127.0.0.1:${2381 + 10 * at}`] },
      consul: {
        http: { listenUrls: [`http://127.0.0.1:${2382 + 10 * at}`] },
        dns: { listenAddresses: [{ host: '127.0.0.1', port: 2383 + 10 * at }] },
      },
    });
});

test('--with also takes the name of one protocol of files', () => {
  const portsWith = (choice: string) =>
    memberSpecs({ ...OPTIONS, with: [choice] })[0]!.otherUrls.map(({ port }) => port.name);
  assert.deepEqual(['files', 's3', 'webdav'].map(portsWith), [['s3', 'webdav'], ['s3'], ['webdav']]);
});

test('synod start reads the members’ flags as one cluster', () => {
  const specs = memberSpecs(OPTIONS);
  const configs = specs.map((spec) => accepted(startFlags(spec, specs, { consensus: 'paxos' })));
  assert.equal(new Set(configs.map(({ clusterId }) => clusterId)).size, 1);
  assert.equal(new Set(configs.map(({ memberId }) => memberId)).size, 3);
  assert.deepEqual(
    configs.map(({ name, log, dataDirectory }) => [name, log.level, dataDirectory]),
    ['m1', 'm2', 'm3'].map((name) => [name, 'warn', `/home/me/.synod/${name}`]),
  );
  assert.equal(
    accepted(startFlags(specs[0]!, specs, { consensus: 'raft', verbose: true })).log.level,
    'info',
  );
});

test('restarts after one second, later if the member keeps dying before it serves, at most after 30 seconds', () => {
  const delays = restartDelays();
  assert.deepEqual([delays.next(), delays.next(), delays.next()], [1_000, 2_000, 4_000]);
  for (let i = 0; i < 10; i++) delays.next();
  assert.equal(delays.next(), 30_000);
  delays.reset();
  assert.equal(delays.next(), 1_000);
});
