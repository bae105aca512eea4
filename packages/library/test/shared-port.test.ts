/** Groups share a port and a directory, and a member listens at another address than the others dial. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, Server } from 'node:net';
import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { portOf } from '@synod/network/sockets/socket-url.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { decodeClusterFacts } from '@synod/runtime/transport/cluster-question.ts';
import type { ReplicationOptions } from '../src/replicate.ts';
import { addressIn, alone, closeAll, counters } from './operated-counters.ts';

/** Forwards the member's advertised port to another one. Connections arrive from 127.0.0.9, as through NAT. */
async function behindNat(context: TestContext, options: ReplicationOptions): Promise<ReplicationOptions> {
  const [port] = await freePorts(1);
  const nat = createServer((outer) =>
    pipeline(outer, connect({ host: '127.0.0.1', port: port!, localAddress: '127.0.0.9' }), outer, () => {}),
  );
  context.after(() => void nat.close());
  await once(nat.listen(portOf(addressIn(options)), '127.0.0.1'), 'listening');
  const peers = Object.entries(options.peers).map(([name, url]) => [name, url.replace('http', 'https')]);
  return { ...options, peers: Object.fromEntries(peers), listen: `https://127.0.0.1:${port}` };
}

describe('ports', { concurrency: true }, () => {
  test('groups of both protocols are opened, joined and closed one by one', async (context) => {
    const { open, options, logged } = await counters(context, 'raft', 2);
    const [a, b] = options;
    const orders = { group: 'orders', protocol: 'paxos' } as const;
    const [plainA, plainB, ordersA, stockA] = await Promise.all([
      open(a),
      open(b),
      open({ ...a, ...orders }),
      open({ ...alone(a), group: 'stock' }),
    ]);
    await logged(/^synod m1: a peer asked for the group "orders", which is not open here/);
    const ordersB = await open({ ...b, ...orders });
    await stockA.addMember(addressIn(b));
    const stockB = await open({ ...b, group: 'stock', joins: true });
    await Promise.all([plainB, ordersB, stockB].map((member, at) => member.submit({ add: 10 ** at })));
    assert.deepEqual(
      await Promise.all([plainA, ordersA, stockA].map((member) => member.ask('value'))),
      [1, 10, 100],
    );
    assert.notEqual(plainA.status().clusterId, ordersA.status().clusterId);

    const page = await plainB.metrics();
    assert.equal(page.match(/^# TYPE synod_consensus_has_leader /gm)?.length, 1);
    for (const group of ['', 'orders', 'stock'])
      assert.ok(
        page.includes(`synod_consensus_command_seconds_count{member="m1",group="${group}"} 1\n`),
        page,
      );

    await closeAll([plainB, ordersB]);
    await logged(/m1\/\w+: a peer asked for the machine without a group/);
    assert.doesNotMatch(await stockB.metrics(), /orders/);
    assert.equal(await stockB.submit({ add: 1 }), 101);
    const [, again] = await Promise.all([stockB.close(), open({ ...b, ...orders })]);
    assert.equal(await again.submit({ add: 1 }), 11);
    assert.equal(await Promise.race([plainA.failed, ordersA.failed, 'sound']), 'sound');
  });

  test('a preface may come byte by byte, and a bad or missing one harms nothing', async (context) => {
    const { open, options } = await counters(context, 'raft', 1);
    const member = await open({ ...options[0], group: 'orders' });
    const dial = () => connect({ host: '127.0.0.1', port: portOf(addressIn(options[0])), noDelay: true });
    const silent = buffer(dial());
    const endless = dial();
    endless.write(`SYNODFOR1 ${'x'.repeat(100)}`);
    assert.equal((await buffer(endless)).length, 0);
    const slow = dial();
    for (const letter of 'SYNODFOR1 orders\nSYNODASK\n\x01') await setImmediate(slow.write(letter));
    assert.equal(decodeClusterFacts(await buffer(slow))?.clusterId, member.status().clusterId);
    await member.close();
    await silent;
  });

  test('a founder and a joiner work behind NAT, with TLS', {
    skip: process.platform !== 'linux',
  }, async (context) => {
    const { open, options, logged } = await counters(context, 'raft', 2);
    const folder = new CertificateFolder(context);
    const authority = new TestAuthority();
    const { certificateFile: cert, keyFile: key } = folder.issued(
      'member',
      authority.issue({ hosts: ['127.0.0.1'] }),
    );
    const strict = { cert, key, ca: folder.write('ca.pem', authority.certificate) };
    const [a, b] = [await behindNat(context, options[0]), await behindNat(context, options[1])];
    const refused = await Promise.all([a, b].map((one) => open({ ...one, tls: strict })));
    await logged(/not for 127\.0\.0\.9.*`tls\.checksAddress: false` lets it in/);
    const lenient = { group: 'orders', tls: { ...strict, checksAddress: false } };
    await assert.rejects(open({ ...a, ...lenient }), /Give all groups of a port the same `tls`/);
    await closeAll(refused);
    const founder = await open({ ...alone(a), ...lenient });
    await founder.addMember(addressIn(b));
    const joiner = await open({ ...b, ...lenient, joins: true });
    assert.equal(await joiner.submit({ add: 1 }), 1);
  });

  test('wrong options are refused with their names', async (context) => {
    const { open, options } = await counters(context, 'raft', 1);
    const wrong: [object, RegExp][] = [
      [{ listen: 2390 }, /`listen` is no usable address/],
      [{ listen: addressIn(options[0]).replace('http', 'https') }, /Only one of `listen` and/],
      [{ group: '../up' }, /`group` is '\.\.\/up'/],
      [{ group: 'x'.repeat(64) }, /Use 1 to 63/],
      [{ logger: console.log }, /`logger` lacks a method/],
      [{ whenDiffers: 'ignore' }, /Give one of stop, fetch/],
      [{ rememberedIds: 0.5 }, /`rememberedIds` is 0\.5/],
      [{ restoreFrom: 'file', joins: true }, /Leave `restoreFrom` out/],
      [{ groups: 'a' }, /has no option `groups`/],
    ];
    for (const [more, message] of wrong)
      await assert.rejects(open({ ...options[0], ...more }), { code: 'INVALID', message });
  });
});

test("an address that is not this machine's leads to `listen`", async (context) => {
  const { open, options } = await counters(context, 'raft', 1);
  context.mock.method(Server.prototype, 'listen', function (this: Server) {
    process.nextTick(() => this.emit('error', Object.assign(new Error('no'), { code: 'EADDRNOTAVAIL' })));
    return this;
  });
  await assert.rejects(open(options[0]), /as `listen`, for example 'http:\/\/0\.0\.0\.0:\d+'/);
});
