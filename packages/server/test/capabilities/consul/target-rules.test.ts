/** Which addresses health checks may connect to, as decisions about addresses: nothing here connects to any. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GuardedDialer } from '../../../src/capabilities/consul/checks/guarded-dialer.ts';
import { TargetRules } from '../../../src/capabilities/consul/checks/target-rules.ts';

const LOOPBACK = ['127.0.0.1', '127.8.9.1', '::1', '::ffff:127.0.0.1', '::ffff:7f00:1', '0.0.0.0', '::'];
const METADATA = [
  '169.254.169.254',
  '::ffff:169.254.169.254',
  'fd00:ec2::254',
  '100.100.100.200',
  '168.63.129.16',
];
const LINK_LOCAL = ['169.254.1.1', 'fe80::1', 'fe80::1%eth0'];
const OTHERS = ['10.1.2.3', '192.0.2.1', '2001:db8::1', '::ffff:10.1.2.3'];

test('loopback, link-local and metadata addresses are closed unless they are opened', () => {
  const rules = new TargetRules(['network']);
  for (const address of [...LOOPBACK, ...METADATA, ...LINK_LOCAL])
    assert.match(rules.refusal(address) ?? '', /closed for health checks/, address);
  for (const address of OTHERS) assert.equal(rules.refusal(address), undefined, address);
});

test('an opened range is open in every spelling, and nothing else is', () => {
  const rules = new TargetRules(['network', '127.0.0.0/8']);
  assert.equal(rules.refusal('127.0.0.1'), undefined);
  assert.equal(rules.refusal('::ffff:127.0.0.1'), undefined);
  assert.notEqual(rules.refusal('169.254.169.254'), undefined);
  const narrow = new TargetRules(['10.1.0.0/16']);
  assert.equal(narrow.refusal('10.1.2.3'), undefined);
  assert.notEqual(narrow.refusal('10.2.2.3'), undefined);
  assert.notEqual(new TargetRules([]).refusal('10.1.2.3'), undefined);
});

test('what is no address or range is refused', () => {
  for (const wrong of ['localhost', '10.0.0.0/33', '10.0.0.0/', '10.0.0', '::/129', 'networks'])
    assert.throws(() => new TargetRules([wrong]), RangeError, wrong);
});

test('a name that leads to closed addresses is not connected to', async () => {
  const connected: string[] = [];
  const dialer = new GuardedDialer(new TargetRules(['network']), {
    addressesOf: (host) =>
      Promise.resolve(
        host === 'mixed.test'
          ? [
              { address: '169.254.169.254', family: 4 },
              { address: '192.0.2.7', family: 4 },
            ]
          : [{ address: '127.0.0.1', family: 4 }],
      ),
    connect: ({ host }) => {
      connected.push(host);
      throw new Error('this test connects to nothing');
    },
    staggerMs: 1,
  });
  const open = (host: string) => dialer.open({ host, port: 80 }, AbortSignal.timeout(5_000));
  await assert.rejects(open('rebound.test'), /127\.0\.0\.1 is closed/);
  await assert.rejects(open('127.0.0.1'), /closed/);
  assert.deepEqual(connected, []);
  assert.deepEqual(await dialer.resolve('mixed.test', AbortSignal.timeout(5_000)), [
    { address: '192.0.2.7', family: 4 },
  ]);
});
