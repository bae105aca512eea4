/** Two namespaces of one cluster as etcdctl sees them. `--namespaces` runs the other suites against such namespaces. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { SYNOD_MAIN } from '../../harness/paths.ts';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { target } from '../../harness/target.ts';

const output = async (program: string, ...words: string[]): Promise<string> =>
  (await promisify(execFile)(program, words)).stdout;

describe('namespaces', { skip: target.name === 'etcd' }, () => {
  const ports = { red: 0, blue: 0 };
  const cluster = sharedCluster(
    { memberCount: 4, hasNamespaces: true },
    {
      async started(started) {
        ports.red = await started.createNamespace('red');
        ports.blue = await started.createNamespace('blue');
      },
    },
  );
  const endpointsOf = (name: keyof typeof ports): string[] =>
    cluster().members.map((member) => member.endpointOf(ports[name]));
  const etcdctl = (endpoint: string | undefined, line: string) =>
    output('etcdctl', `--endpoints=${endpoint}`, ...line.split(' '));

  test("H6 neither sees the other's keys, members or users, at any member", async () => {
    for (const name of ['red', 'blue'] as const) {
      const endpoints = endpointsOf(name);
      await etcdctl(endpoints[0], `put ${name} value`);
      await etcdctl(endpoints[1], `user add ${name}:password`);
    }
    for (const name of ['red', 'blue'] as const)
      for (const endpoint of endpointsOf(name)) {
        assert.equal((await etcdctl(endpoint, 'get --from-key a --keys-only')).trim(), name);
        assert.equal((await etcdctl(endpoint, 'user list')).trim(), name);
        const { members } = JSON.parse(await etcdctl(endpoint, 'member list -w json')) as {
          members: { clientURLs: string[] }[];
        };
        const listed = members.flatMap(({ clientURLs }) => clientURLs.map((url) => new URL(url).host));
        assert.equal(listed.length, 3);
        assert.ok(
          listed.every((one) => endpointsOf(name).includes(one)),
          `${listed}`,
        );
      }
    const own = cluster().members[0]!.endpoint;
    assert.equal((await etcdctl(own, 'get --from-key a')) + (await etcdctl(own, 'user list')), '');
  });

  test('etcdctl saves a snapshot of one namespace through every member', async () => {
    await etcdctl(endpointsOf('red')[0], 'put saved value');
    for (const [place, endpoint] of endpointsOf('red').entries()) {
      const file = join(cluster().directory, `${place}.snapshot`);
      const { header } = JSON.parse(await etcdctl(endpoint, 'get saved -w json'));
      await etcdctl(endpoint, `snapshot save ${file}`);
      const status = await output(process.execPath, SYNOD_MAIN, 'snapshot', 'status', file, '-w', 'json');
      assert.equal(JSON.parse(status).revision, header.revision);
    }
  });
});
