/** What operators rely on: reads without a quorum, and the nodes of clients on other machines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queryOptionsOf } from '../../../src/capabilities/consul/calls/query-options.ts';
import { clientOf, consulCluster } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };

test('without a quorum, only stale and cached reads are answered', LIMIT, async (t) => {
  const cluster = await consulCluster(t, { size: 2 });
  const { members } = cluster;
  const consul = clientOf(members[0]!);
  await consul.send('PUT /v1/agent/service/register', { body: '{"Name": "web"}' });
  await cluster.stop(members[1]!);
  assert.equal((await consul.send('/v1/health/service/web')).status, 500);
  for (const mode of ['stale', 'cached', 'max_stale=1h'])
    assert.match((await consul.send(`/v1/health/service/web?${mode}`)).text, /"Service":"web"/, mode);
  assert.equal((await consul.send('/v1/agent/self')).status, 200);
});

test('a client says how old an answer may be', () => {
  for (const [query, cacheControl, mode] of [
    ['cached', 'max-age=6', 'stale'],
    ['cached', 'max-age=4', 'default'],
    ['cached', 'max-age=4, stale-if-error=6', 'stale'],
    ['cached', 'must-revalidate', 'default'],
    ['max_stale=6s', '', 'stale'],
    ['stale&max_stale=4s', '', 'default'],
  ] as const)
    assert.equal(
      queryOptionsOf(new URLSearchParams(query), { ageMs: 5_000, isCacheable: true, cacheControl }).mode,
      mode,
      `${query} ${cacheControl}`,
    );
});
