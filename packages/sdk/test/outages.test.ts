/** A cluster that is not up yet, goes away, or takes a right back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CallFailure } from '@synod/client/call-failure.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import { StubServer } from '@synod/client/test/stub-server.ts';
import { until } from '@synod/network/test/until.ts';
import { callAsRoot, enableUsers } from '@synod/server/test/member/auth-client.ts';
import { settingsOf } from '../src/connect-options.ts';
import { connect, op, when } from '../src/index.ts';
import { Requests, wasSent } from '../src/requests.ts';
import { connected, emptied, place } from './cluster.ts';
import { Wire } from './wire.ts';

function clientOf(endpoint: string, timeoutMs: number): EtcdClient {
  const { endpoints, tls } = settingsOf([endpoint]);
  const times = {
    dialTimeoutMs: timeoutMs,
    commandTimeoutMs: timeoutMs,
    keepaliveTimeMs: 1e4,
    keepaliveTimeoutMs: 1e4,
  };
  return new EtcdClient({ endpoints, tls, user: undefined, ...times });
}

test('connect() waits for a cluster, and tells of the connection, its loss and its return', async (context) => {
  const wire = await Wire.to(context, (await emptied(context)).place.endpoints);
  wire.isHidden = true;
  await assert.rejects(connect({ endpoints: wire.endpoints, timeoutMs: 100, waitMs: 300 }), {
    code: 'UNREACHABLE',
  });
  const events: string[] = [];
  await connected(context, wire, {
    timeoutMs: 1_000,
    waitMs: Number.POSITIVE_INFINITY,
    onConnection({ kind }) {
      if (kind !== events.at(-1)) events.push(kind);
      wire.isHidden = false;
    },
  });
  wire.disconnect();
  await until(() => events.length >= 4);
  assert.deepEqual(events, ['waiting', 'connected', 'lost', 'connected']);
});

test('a call keeps its deadline while a more patient one looks for a member', async (context) => {
  const wire = await Wire.to(context, (await emptied(context)).place.endpoints);
  wire.isHidden = true;
  const patient = clientOf(wire.endpoints, 3_600_000);
  context.after(() => patient.close());
  patient.call(RPC.status).catch(() => undefined);
  const hasty = new EtcdClient({ ...patient.options, commandTimeoutMs: 100 }, patient);
  await assert.rejects(hasty.call(RPC.put, { key: 'a' }), {
    name: CallFailure.name,
    kind: 'unreachable',
    isUnsent: true,
  });
});

test('a repeated call counts as sent if any of its attempts may have had an effect', async (context) => {
  const texts: string[] = [];
  // The last attempt is refused without effect, for a reason that ends the call.
  const stub = await StubServer.start(context, () => ({
    kind: 'failure',
    code: texts.length > 1 ? 14 : 9,
    text: texts.shift()!,
  }));
  const requests = new Requests(clientOf(stub.endpoint, 60_000));
  context.after(() => requests.close());
  for (const [first, expected] of [
    ['ServiceUnavailable: Try again (noLeader).', false],
    ['etcdserver: request timed out', true],
  ] as const) {
    texts.push(first, 'etcdserver: no leader');
    const failure = await requests
      .call({ ...RPC.put, isRepeatable: true }, { key: 'a' })
      .catch((error: unknown) => error);
    assert.deepEqual([texts, wasSent(failure)], [[], expected]);
  }
});

test('what follows keys says that it has lost the right, and goes on when the right is back', async (context) => {
  const { endpoints, cluster } = await place(context);
  if (cluster === undefined) return context.skip('needs members of its own');
  const member = cluster.members[0]!;
  const span = { key: Buffer.from('shop/'), range_end: Buffer.from('shop0') };
  const grant = ['Auth/RoleGrantPermission', { name: 'shop', perm: { permType: 2n, ...span } }] as const;
  await enableUsers(member);
  await callAsRoot(member, grant);
  const warnings = context.mock.method(process, 'emitWarning', () => undefined).mock;
  const root = await connected(context, { endpoints }, { user: { name: 'root', password: 'r' } });
  const shop = await connected(
    context,
    { endpoints },
    { user: { name: 'u', password: 'u' }, prefix: 'shop/' },
  );
  const flags = await shop.configuration('flags/', {
    '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
  });
  await callAsRoot(member, ['Auth/RoleRevokePermission', { role: 'shop', ...span }]);
  await root.put('shop/flags/banner', 'sale');
  const { message } = await until(() => flags.problem);
  assert.match(message, /the user 'u' needs the right to read the keys with the prefix "shop\/flags\/"/);
  await assert.rejects(shop.put('a', 'b'), /needs the right to write the key "shop\/a"/);
  await assert.rejects(shop.lock('deploy'), /write the key "shop\/locks\/deploy\//);
  await assert.rejects(
    shop.transaction({ if: [when('a').exists()], do: [op.delete({ prefix: '' })] }),
    /write the keys with the prefix "shop\/", and read the key "shop\/a"/,
  );
  await callAsRoot(member, grant);
  await until(() => flags.problem === undefined);
  await root.put('shop/flags/checkout', 'false');
  await until(() => 'checkout' in (flags.value as object));
  assert.deepEqual([flags.value, warnings.callCount()], [{ banner: 'sale', checkout: false }, 1]);
  await shop.close();
  assert.equal(flags.problem?.code, 'CLOSED');
});
