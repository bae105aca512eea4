/** Clients on other machines that have no agent. The member is told another address for their connections. */
import assert from 'node:assert/strict';
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage } from 'node:http';
import { type TestContext, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { clientOf, consulCluster, SETTINGS } from './consul-client.ts';

const LIMIT = { timeout: 60_000 };

subscribe('http.server.request.start', (message) => {
  const { socket, headers } = (message as { request: IncomingMessage }).request;
  if (headers.from !== undefined) Object.defineProperty(socket, 'remoteAddress', { value: headers.from });
});

async function remoteClient(t: TestContext, hasNodesForClients: boolean) {
  const cluster = await consulCluster(t, { consul: { ...SETTINGS, hasNodesForClients } });
  await cluster.upgraded();
  const client = clientOf(cluster.members[0]!);
  const send = async (line: string, body?: object, from = '198.51.100.1') =>
    (await client.send(line, { body: JSON.stringify(body) ?? '', headers: { from } })).text;
  // The port is open on the member's machine.
  const web = { Name: 'web', Check: { TCP: `localhost:${client.port}`, Interval: '1s' } };
  return { send, web };
}

test('a remote client has its own node, for its sessions and for localhost', LIMIT, async (t) => {
  const { send, web } = await remoteClient(t, true);
  const { Config, Member } = JSON.parse(await send('/v1/agent/self'));
  assert.deepEqual([Config.NodeName, Member.Addr], ['ip-198-51-100-1', '198.51.100.1']);
  assert.ok(!(await send('/v1/agent/self', undefined, '198.51.100.2')).includes(Config.NodeID));
  assert.match(await send('PUT /v1/session/create'), /"TTL".*synod agent/);
  for (const session of [{ TTL: '1h', Node: Config.NodeName }, { TTL: '1h' }, { Checks: [] }])
    await send('PUT /v1/session/create', session);
  await send('PUT /v1/agent/service/register', web);
  // The rules of this member open only loopback, so nothing is sent to the client's address.
  await until(async () => /198.51.100.1 is closed.*synod agent/.test(await send('/v1/agent/checks')));
  await send('PUT /v1/agent/service/deregister/web');
  assert.equal(JSON.parse(await send(`/v1/session/node/${Config.NodeName}`)).length, 3);
});

test(
  'behind a proxy, a session with a TTL does not depend on the member, and localhost is refused',
  LIMIT,
  async (t) => {
    const { send, web } = await remoteClient(t, false);
    await send('PUT /v1/session/create', { TTL: '1h' });
    await send('PUT /v1/session/create');
    assert.match(
      await send('/v1/session/node/m1'),
      /"TTL":"1h","NodeChecks":\[\].*"TTL":"","NodeChecks":\["serfHealth"\]/,
    );
    assert.match(
      await send('PUT /v1/agent/service/register', web),
      /localhost would be the member's machine/,
    );
  },
);
