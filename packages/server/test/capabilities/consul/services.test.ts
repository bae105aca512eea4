/** `synod services` and `synod check-health` against a member with Consul's API. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../cli/synod-process.ts';
import { clientOf, consulCluster } from './consul-client.ts';

test('lists services and instances, and fails for one that is not healthy', {
  timeout: 120_000,
}, async (t) => {
  const consul = clientOf((await consulCluster(t)).members[0]!);
  const register = (Node: string, Status: string) =>
    consul.send('PUT /v1/catalog/register', {
      body: JSON.stringify({
        Node,
        Address: '192.0.2.1',
        Service: { Service: Node === 'c' ? 'db' : 'web', Port: 80, Tags: ['v1'] },
        Check: { Name: 'up', Status, Output: 'too slow\nby far' },
      }),
    });
  await register('a', 'passing');
  await register('b', 'critical');
  await register('c', 'critical');
  const synod = (...args: string[]) => run(t, [...args, '--address', `127.0.0.1:${consul.port}`]);
  const all = await synod('services');
  assert.match(all.stdout, /^db +0 of 1 healthy$/m);
  assert.match(all.stdout, /^web +1 of 2 healthy$/m);
  const instances = await synod('services', 'web');
  assert.equal(instances.stdout, '192.0.2.1:80  passing   a  v1\n192.0.2.1:80  critical  b  v1\n');
  const web = await synod('check-health', 'web');
  assert.deepEqual(
    [web.code, web.stdout],
    [0, 'web: 1 of 2 healthy\n192.0.2.1:80  critical  up  too slow\n'],
  );
  assert.equal((await synod('check-health', 'db')).code, 1);
  assert.equal((await synod('check-health', 'none')).code, 1);
  assert.match((await synod('services', 'none')).stderr, /there is no service none/);
});
