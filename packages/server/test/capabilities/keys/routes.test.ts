/** Health, version and metrics over HTTP/1.1, through node's own server and client. */

import assert from 'node:assert/strict';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { revision } from '@synod/coordination';
import { etcdRoutes, healthRoutes } from '../../../src/capabilities/keys/routes.ts';
import { pageOf } from '../../metrics/scraped.ts';
import { FakeService } from './fake-service.ts';
import { handlerOf } from './http-client.ts';

interface Answer {
  readonly status: number;
  readonly type: string | undefined;
  readonly body: string;
}

/** Serves one request. `meanwhile` completes the requests to the service. */
async function ask(
  service: FakeService,
  path: string,
  { method = 'GET', metrics = pageOf(), jsonGateway = true, healthOnly = false, meanwhile = () => {} } = {},
): Promise<Answer> {
  const handler = handlerOf(
    healthOnly
      ? healthRoutes(service, metrics)
      : etcdRoutes(service, {
          serverVersion: '3.7.0',
          clusterVersion: '3.7.0',
          requestBytesMax: 1_572_864,
          ...metrics,
          jsonGateway,
          methods: new Map(),
        }),
  );
  const server = createServer((incoming, outgoing) => {
    handler(incoming, outgoing);
    meanwhile();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  try {
    return await new Promise<Answer>((resolve, reject) => {
      request({ host: '127.0.0.1', port, path, method }, (response) => {
        let body = '';
        response.setEncoding('utf8');
        response.on('data', (chunk: string) => {
          body += chunk;
        });
        response.on('end', () =>
          resolve({ status: response.statusCode!, type: response.headers['content-type'], body }),
        );
      })
        .on('error', reject)
        .end();
    });
  } finally {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
}

function answering(service: FakeService, result: 'range' | 'timeout') {
  return () =>
    service.ranges[0]!.completion.complete(
      result === 'range'
        ? { kind: 'range', revision: revision(2), records: [], more: false, count: 0 }
        : { kind: 'serviceFailure', code: 'timeout' },
    );
}

const TEXT = 'text/plain; charset=utf-8';

test('health: true after a linearizable read', async () => {
  const service = new FakeService();
  const answer = await ask(service, '/health', { meanwhile: answering(service, 'range') });
  assert.deepEqual(answer, { status: 200, type: TEXT, body: '{"health":"true","reason":""}' });
  assert.equal(service.ranges[0]!.question.linearizable, true);
});

test('health: false without a leader, and without a read', async () => {
  const service = new FakeService();
  service.hasLeader = false;
  assert.deepEqual(await ask(service, '/health'), {
    status: 503,
    type: TEXT,
    body: '{"health":"false","reason":"RAFT NO LEADER"}\n',
  });
  assert.equal(service.asked, 0);
});

test('health: false if the read fails, with the reason', async () => {
  const service = new FakeService();
  assert.deepEqual(await ask(service, '/health', { meanwhile: answering(service, 'timeout') }), {
    status: 503,
    type: TEXT,
    body: '{"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"}\n',
  });
});

test('health of this member only needs no leader', async () => {
  const service = new FakeService();
  service.hasLeader = false;
  const answer = await ask(service, '/health?serializable=true', { meanwhile: answering(service, 'range') });
  assert.equal(answer.status, 200);
  assert.equal(service.ranges[0]!.question.linearizable, false);
});

test('health: false while an alarm is active, unless it is excluded', async () => {
  const service = answeringAll(new FakeService(), { serializable: true, linearizable: true });
  service.raised = [{ member: service.memberId, kind: 'noSpace', isAutomatic: true }];
  const unwell = { status: 503, type: TEXT, body: '{"health":"false","reason":"ALARM NOSPACE"}\n' };
  assert.deepEqual(await ask(service, '/health'), unwell);
  assert.deepEqual(await ask(service, '/health?serializable=true'), unwell);
  assert.deepEqual(await ask(service, '/health?exclude=CORRUPT'), unwell);
  assert.equal((await ask(service, '/health?exclude=CORRUPT&exclude=NOSPACE')).status, 200);
  assert.equal((await ask(service, '/readyz')).status, 200);
  service.raised = [{ member: service.memberId, kind: 'corrupt', isAutomatic: false }];
  assert.match((await ask(service, '/health?exclude=NOSPACE')).body, /"ALARM CORRUPT"/);
  const { status, body } = await ask(service, '/readyz?exclude=linearizable_read');
  assert.deepEqual(
    [status, body.split('\n')[0]],
    [503, '[-]data_corruption failed: alarm activated: CORRUPT'],
  );
  assert.equal((await ask(service, '/livez')).status, 200);
});

/** Completes all present and later reads. */
function answeringAll(
  service: FakeService,
  results: Readonly<Record<'serializable' | 'linearizable', boolean>>,
) {
  service.range = (_, linearizable, completion) =>
    completion.complete(
      results[linearizable ? 'linearizable' : 'serializable']
        ? { kind: 'range', revision: revision(2), records: [], more: false, count: 0 }
        : { kind: 'serviceFailure', code: 'noLeader' },
    );
  return service;
}

test('livez checks this member only, and readyz the cluster too', async () => {
  const cutOff = { serializable: true, linearizable: false };
  const body = async (path: string): Promise<string> => {
    const { status, body: text } = await ask(answeringAll(new FakeService(), cutOff), path);
    return `${status} ${text}`;
  };
  assert.equal(await body('/livez'), '200 ok\n');
  assert.equal(await body('/livez?verbose'), '200 [+]serializable_read ok\nok\n');
  assert.equal(
    await body('/readyz'),
    '503 [+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: etcdserver: no leader\n[+]non_learner ok\n\n',
  );
  assert.equal(await body('/readyz?exclude=linearizable_read&exclude=unheard_of'), '200 ok\n');
  assert.equal(await body('/readyz/serializable_read'), '200 ok\n');
  assert.equal(
    await body('/readyz/linearizable_read'),
    '503 [-]linearizable_read failed: etcdserver: no leader\n\n',
  );
  // A check that the path names cannot be excluded.
  assert.match(await body('/readyz/linearizable_read?exclude=linearizable_read'), /^503 /);
  assert.equal(await body('/livez/linearizable_read'), '404 404 page not found\n');
  const learner = answeringAll(new FakeService(), { serializable: true, linearizable: true });
  learner.isLearner = true;
  assert.equal(
    (await ask(learner, '/readyz/non_learner')).body,
    '[-]non_learner failed: not supported for learner\n\n',
  );
  assert.equal((await ask(learner, '/livez')).status, 200);
});

test('livez does not wait for a read while the member takes a snapshot', async () => {
  const service = Object.assign(new FakeService(), { isTakingSnapshot: true });
  assert.equal((await ask(service, '/livez')).status, 200);
});

test('debug variables: the names of Go’s variables, without the command line', async () => {
  const { status, body } = await ask(new FakeService(), '/debug/vars');
  assert.equal(status, 200);
  const variables = JSON.parse(body) as Record<string, Record<string, unknown>>;
  assert.deepEqual(Object.keys(variables), ['memstats', 'raft.status']);
  assert.equal(variables['raft.status']!['raftState'], 'StateLeader');
});

test('version, with the order of fields of etcd 3.7', async () => {
  assert.deepEqual(await ask(new FakeService(), '/version'), {
    status: 200,
    type: 'application/json',
    body: '{"etcdserver":"3.7.0","etcdcluster":"3.7.0","storage":"3.7.0"}',
  });
});

test('metrics come from the registry, and a failing one is reported', async () => {
  const { status, type, body } = await ask(new FakeService(), '/metrics');
  assert.deepEqual([status, type], [200, 'text/plain; version=0.0.4; charset=utf-8']);
  assert.match(body, /^# HELP etcd_server_has_leader Whether there is one.\n# TYPE \w+ gauge\n\w+ 1\n\n/);
  const failing = pageOf(() => {
    throw new Error('a gauge is broken');
  });
  const answer = await ask(new FakeService(), '/metrics', { metrics: failing });
  assert.equal(answer.status, 500);
  assert.equal(answer.body, 'the metrics cannot be collected: a gauge is broken\n');
});

test('other paths and other methods', async () => {
  assert.deepEqual(await ask(new FakeService(), '/nope'), {
    status: 404,
    type: TEXT,
    body: '404 page not found\n',
  });
  for (const path of ['/health', '/livez', '/readyz/non_learner', '/version', '/debug/vars', '/openapi.json'])
    assert.deepEqual(await ask(new FakeService(), path, { method: 'POST' }), {
      status: 405,
      type: TEXT,
      body: 'Method Not Allowed\n',
    });
});

test('without the gateway, nothing is served under /v3/', async () => {
  for (const path of ['/v3/kv/range', '/v3', '/openapi.json']) {
    const answer = await ask(new FakeService(), path, { method: 'POST', jsonGateway: false });
    assert.equal(answer.body, '404 page not found\n', path);
  }
});

test('an invalid path is refused, on the clients’ address and on the one for metrics', async () => {
  for (const healthOnly of [false, true]) {
    const status = async (path: string): Promise<number> =>
      (await ask(new FakeService(), path, { healthOnly })).status;
    assert.equal(await status('//'), 307);
    assert.equal(await status('http://['), 404);
    assert.equal(await status('/%ff'), 400);
    assert.equal(await status('*'), 400);
  }
});
