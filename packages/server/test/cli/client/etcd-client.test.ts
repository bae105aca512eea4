/** The client when servers fail: fail-over, retries, deadlines, TLS, tokens, watches and snapshots. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { type StubAnswer, StubServer } from '@synod/client/test/stub-server.ts';
import { selfSigned } from '@synod/network/test/tls/self-signed.ts';
import { until } from '@synod/network/test/until.ts';
import { SYSTEM_CLOCK } from '@synod/network/timers/timer-clock.ts';
import { runClientCommand } from '../../../src/cli/run-client-command.ts';
import { RecordedTerminal, run } from './recorded-terminal.ts';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const DONE: StubAnswer = { kind: 'answer', message: {} };
const BROKEN: StubAnswer = { kind: 'break' };

function directory(test: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'synod-client-'));
  test.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

test('retries a read at the next endpoint if the answer is lost', async (context) => {
  const first = await StubServer.start(context, () => BROKEN);
  const second = await StubServer.start(context, () => DONE);
  const ran = await run([`--endpoints=${first.endpoint},${second.endpoint}`, 'get', 'a']);
  assert.deepEqual(ran, { code: 0, stdout: '', stderr: '' });
  assert.deepEqual([first.calls.length, second.calls.length], [1, 1]);
});

test('does not retry a write with unknown outcome, which could apply twice', async (context) => {
  const first = await StubServer.start(context, () => BROKEN);
  const second = await StubServer.start(context, () => DONE);
  const ran = await run([`--endpoints=${first.endpoint},${second.endpoint}`, 'put', 'a', '1']);
  assert.deepEqual(ran, { code: 1, stdout: '', stderr: 'Error: the connection was lost\n' });
  assert.deepEqual([first.calls.length, second.calls.length], [1, 0]);
});

test('a write and a sign-in go past a learner, unless it is the only endpoint', async (context) => {
  const text = 'etcdserver: rpc not supported for learner';
  const learner = await StubServer.start(context, () => ({ kind: 'failure', code: 9, text }));
  const voter = await StubServer.start(context, () => DONE);
  for (const flags of [[], ['--user=root:word']])
    assert.equal(
      (await run([`--endpoints=${learner.endpoint},${voter.endpoint}`, ...flags, 'put', 'a', '1'])).code,
      0,
    );
  assert.match((await run([`--endpoints=${learner.endpoint}`, 'put', 'a', '1'])).stderr, /learner/);
  assert.deepEqual(
    learner.calls.map(({ headers }) => headers['synod-has-others']),
    ['true', 'true', undefined],
  );
});

test('a call that needs no leader also says that the client has other endpoints', async (context) => {
  const stub = await StubServer.start(context, () => DONE);
  await run([`--endpoints=${stub.endpoint},localhost:${stub.port}`, 'endpoint', 'status', '--cluster']);
  const { headers } = stub.calls[0]!;
  assert.deepEqual([headers['hasleader'], headers['synod-has-others']], [undefined, 'true']);
});

for (const command of ['defrag', 'endpoint hashkv'])
  test(`${command} has a deadline only if --command-timeout is given`, async (context) => {
    const stub = await StubServer.start(context, () => DONE);
    for (const flags of [[], ['--command-timeout=9s']])
      await run([`--endpoints=${stub.endpoint}`, ...flags, ...command.split(' ')]);
    assert.deepEqual(
      stub.calls.map(({ headers }) => 'grpc-timeout' in headers),
      [false, true],
    );
  });

test('a last try without time to connect does not hide why the member has refused', async (context) => {
  const text = 'the group has no quorum';
  const stub = await StubServer.start(context, () => ({ kind: 'failure', code: 14, text }));
  context.mock.method(SYSTEM_CLOCK, 'pause', async () => {
    context.mock.method(SYSTEM_CLOCK, 'nowMs', () => performance.now() + 5_000);
    context.mock.method(SYSTEM_CLOCK, 'setTimeout', (job: () => void) => {
      queueMicrotask(job);
      return setTimeout(() => {});
    });
  });
  assert.match((await run([`--endpoints=${stub.endpoint}`, 'get', 'a'])).stderr, new RegExp(text));
});

test('sends its deadline to the server; a timeout says what to do', async (context) => {
  const stub = await StubServer.start(context, () => ({ kind: 'silence' }));
  const { code, stderr } = await run([
    `--endpoints=${stub.endpoint}`,
    '--command-timeout=100ms',
    'put',
    'a',
    '1',
  ]);
  assert.equal(code, 1);
  assert.match(stderr, /^Error: context deadline exceeded: no answer in time\. Has the cluster a leader\?/);
  assert.match(String(stub.calls[0]!.headers['grpc-timeout']), /^\d+u$/);
});

test('health and top wait longer for a sign-in, unless --command-timeout is given', async (context) => {
  const stub = await StubServer.start(context, () => ({ kind: 'failure', code: 3, text: 'wrong password' }));
  const allowedSeconds = async (...words: string[]): Promise<number> => {
    await run([`--endpoints=${stub.endpoint}`, '--user=root:word', ...words]);
    const [, count, unit] = /^(\d+)([um])$/.exec(String(stub.calls.at(-1)!.headers['grpc-timeout']))!;
    return Number(count) / (unit === 'u' ? 1e6 : 1e3);
  };
  for (const command of ['health', 'top']) {
    assert.ok((await allowedSeconds(command)) > 40);
    assert.ok((await allowedSeconds(command, '--command-timeout=5s')) <= 5);
  }
  assert.ok((await allowedSeconds('get', 'a')) <= 5);
});

test('Ctrl-C ends health while it signs in', async (context) => {
  const stub = await StubServer.start(context, () => ({ kind: 'silence' }));
  const terminal = new RecordedTerminal();
  const code = runClientCommand([`--endpoints=${stub.endpoint}`, '--user=root:word', 'health'], {}, terminal);
  await until(() => stub.calls.length > 0);
  terminal.interrupt();
  assert.deepEqual([await code, terminal.stderr], [1, 'Error: interrupted\n']);
});

test('reports an unsupported call with the server’s message', async (context) => {
  const stub = await StubServer.start(context, () => ({ kind: 'failure', code: 12, text: 'unknown method' }));
  const { code, stderr } = await run([`--endpoints=${stub.endpoint}`, 'auth', 'status']);
  assert.equal(code, 1);
  assert.equal(stderr, 'Error: this server does not serve that: unknown method\n');
});

test('TLS: trusted and untrusted CA certificates, and client certificates', async (context) => {
  const server = selfSigned();
  const client = selfSigned();
  const place = directory(context);
  const file = (name: string, text: string): string => {
    writeFileSync(join(place, name), text);
    return join(place, name);
  };
  const authority = file('ca.pem', server.certificate);
  const stub = await StubServer.start(context, () => DONE, server);
  const get = (endpoint: string, ...flags: string[]) =>
    run([`--endpoints=${endpoint}`, 'get', 'a', ...flags]);
  const done = { code: 0, stdout: '', stderr: '' };

  assert.deepEqual(await get(`https://localhost:${stub.port}`, '--cacert', authority), done);
  assert.deepEqual(await get(`https://${stub.endpoint}`, '--cacert', authority), done);
  assert.deepEqual(await get(stub.endpoint, '--cacert', authority), done, 'an authority means TLS');
  assert.deepEqual(await get(`https://${stub.endpoint}`, '--insecure-skip-tls-verify'), done);
  assert.deepEqual(
    await get(stub.endpoint, '--insecure-transport=false', '--insecure-skip-tls-verify'),
    done,
  );
  assert.equal(stub.calls.at(-1)!.hasClientCertificate, false);

  const files = ['--cert', file('cert.pem', client.certificate), '--key', file('key.pem', client.key)];
  assert.deepEqual(await get(`https://${stub.endpoint}`, '--cacert', authority, ...files), done);
  assert.equal(stub.calls.at(-1)!.hasClientCertificate, true);

  const calls = stub.calls.length;
  const stranger = await get(`https://${stub.endpoint}`);
  assert.equal(stranger.code, 1);
  assert.match(
    stranger.stderr,
    /^Error: no endpoint can be reached: https:.* \(self-signed certificate; --cacert names/,
  );
  const half = await get(`https://${stub.endpoint}`, '--cert', authority);
  assert.deepEqual(
    [half.code, half.stderr],
    [2, 'Error: --cert and --key go together: give both, or neither\n'],
  );
  const missing = await get(`https://${stub.endpoint}`, '--cacert', join(place, 'none'));
  assert.equal(missing.code, 2);
  assert.match(missing.stderr, /^Error: --cacert: ENOENT/);
  assert.equal(stub.calls.length, calls);
});

test('names the likely cause at once if the server requires a client certificate', async (context) => {
  const place = directory(context);
  const [authority, server, stranger] = [selfSigned(), selfSigned(), selfSigned()];
  for (const [name, text] of Object.entries({
    'ca.pem': server.certificate,
    'cert.pem': stranger.certificate,
    'key.pem': stranger.key,
  }))
    writeFileSync(join(place, name), text);
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const listener = createTlsServer({
      cert: server.certificate,
      key: server.key,
      ca: authority.certificate,
      requestCert: true,
      rejectUnauthorized: true,
      ALPNProtocols: ['h2'],
      maxVersion,
    });
    await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
    context.after(() => listener.close());
    const { port } = listener.address() as AddressInfo;
    const get = async (...flags: string[]): Promise<string> => {
      const line = [`--endpoints=https://127.0.0.1:${port}`, '--cacert', join(place, 'ca.pem'), ...flags];
      return (await run([...line, '--command-timeout=3s', 'get', 'a'])).stderr;
    };
    assert.match(await get(), /it most likely asks for a client certificate: give --cert and --key/);
    assert.match(
      await get('--cert', join(place, 'cert.pem'), '--key', join(place, 'key.pem')),
      /(it does not accept|does it accept) the client certificate of --cert/,
    );
  }
});

test('names the cause at once if the port needs TLS, for reads and writes', async (context) => {
  const stub = await StubServer.start(context, () => DONE, selfSigned());
  const words =
    /^Error: no endpoint can be reached: \S+ \(it speaks TLS, and plaintext was sent; say https:\/\//;
  for (const endpoint of [stub.endpoint, `http://${stub.endpoint}`])
    for (const command of [
      ['get', 'a'],
      ['put', 'a', '1'],
      ['watch', 'a'],
      ['--user=a:b', 'get', 'a'],
    ]) {
      const { code, stderr } = await run([`--endpoints=${endpoint}`, '--command-timeout=60s', ...command]);
      assert.equal(code, 1, command.join(' '));
      assert.match(stderr, words);
    }
  assert.equal(stub.calls.length, 0);
});

test('retries a write at the next endpoint if the connection closed before it was sent', async (context) => {
  const closing = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => closing.listen(0, '127.0.0.1', resolve));
  context.after(() => closing.close());
  const { port } = closing.address() as AddressInfo;
  const stub = await StubServer.start(context, () => DONE);
  const both = await run([`--endpoints=127.0.0.1:${port},${stub.endpoint}`, 'put', 'a', '1']);
  assert.deepEqual(both, { code: 0, stdout: 'OK\n', stderr: '' });
  assert.equal(stub.calls.length, 1);
  const alone = await run([`--endpoints=127.0.0.1:${port}`, '--command-timeout=100ms', 'get', 'a']);
  assert.equal(alone.code, 1);
  assert.match(alone.stderr, /\((the connection was closed|no answer)/);
});

test('reuses a user’s token, and signs in again when it expires', async (context) => {
  let isFresh = false;
  const stub = await StubServer.start(context, ({ method, request, headers }) => {
    if (method === 'Authenticate') {
      if (request['password'] !== 'pass:word')
        return { kind: 'failure', code: 3, text: 'etcdserver: authentication failed' };
      return { kind: 'answer', message: { token: isFresh ? 'two' : 'one' } };
    }
    if (headers['token'] === 'two') return DONE;
    isFresh = true;
    return { kind: 'failure', code: 16, text: 'etcdserver: invalid auth token' };
  });
  const endpoints = `--endpoints=${stub.endpoint}`;
  assert.equal((await run([endpoints, '--user', 'root:pass:word', 'put', 'a', '1'])).code, 0);
  assert.deepEqual(
    stub.calls.map(({ method, headers }) => [method, headers['token']]),
    [
      ['Authenticate', undefined],
      ['Put', 'one'],
      ['Authenticate', undefined],
      ['Put', 'two'],
    ],
  );
  assert.equal((await run([endpoints, '--user', 'root', '--password', 'pass:word', 'get', 'a'])).code, 0);
  assert.equal((await run([endpoints, '--user', 'root', 'get', 'a'], { secrets: ['pass:word'] })).code, 0);
  const refused = await run([endpoints, '--user', 'root:wrong', 'get', 'a']);
  assert.deepEqual(refused, { code: 2, stdout: '', stderr: 'Error: etcdserver: authentication failed\n' });
});

test('resumes a watch after the last revision that it saw', async (context) => {
  const event = (revision: bigint) => ({
    header: { revision },
    events: [{ kv: { key: bytes('a'), value: bytes(String(revision)), mod_revision: revision } }],
  });
  const created = { header: { revision: 4n }, created: true };
  let opened = 0;
  const stub = await StubServer.start(context, () => {
    opened++;
    if (opened === 1) return { kind: 'break', messages: [created, event(5n), event(6n)] };
    if (opened === 2) return { kind: 'break', messages: [{ ...created, header: { revision: 9n } }] };
    // As when a member resets a stream that is not read.
    if (opened === 3) return { kind: 'failure', code: 13, text: 'stream reset' };
    const later = { ...created, header: { revision: 9n } };
    return { kind: 'break', messages: [later, event(7n), { canceled: true, cancel_reason: 'enough' }] };
  });
  const ran = await run([`--endpoints=${stub.endpoint}`, 'watch', 'a']);
  assert.equal(ran.stdout, 'PUT\na\n5\nPUT\na\n6\nPUT\na\n7\n');
  assert.equal(ran.stderr, 'watch was canceled (enough)\nError: watch is canceled by the server\n');
  const starts = stub.calls.map(
    ({ request }) => (request['create_request'] as { start_revision?: bigint }).start_revision,
  );
  assert.deepEqual(starts, [undefined, 7n, 7n, 7n]);
  assert.equal(stub.calls[0]!.headers['hasleader'], 'true');
});

test('a watch survives an expired token that an older etcd reports as a missing permission', async (context) => {
  const denied = { created: true, canceled: true, cancel_reason: 'etcdserver: permission denied' };
  const watchAs = async (isAllowed: boolean) => {
    let token = 'old';
    const stub = await StubServer.start(context, ({ method, headers }) => {
      const isFresh = headers['token'] === 'new';
      if (method === 'Authenticate') return { kind: 'answer', message: { token } };
      if (method === 'Watch')
        return isFresh && isAllowed
          ? { kind: 'answers', messages: [{ canceled: true, cancel_reason: 'enough' }] }
          : { kind: 'answers', messages: [denied] };
      token = 'new';
      if (!isFresh) return { kind: 'failure', code: 16, text: 'etcdserver: invalid auth token' };
      return isAllowed ? DONE : { kind: 'failure', code: 7, text: 'etcdserver: permission denied' };
    });
    return (await run([`--endpoints=${stub.endpoint}`, '--user=a:b', 'watch', 'a'])).stderr;
  };
  assert.match(await watchAs(true), /watch was canceled \(enough\)/);
  assert.match(await watchAs(false), /watch was canceled \(etcdserver: permission denied\)/);
});

test('a watch from a future revision keeps its start, even if an older server reports progress', async (context) => {
  const created = { header: { revision: 4n }, created: true };
  const progress = { header: { revision: 5n } };
  let opened = 0;
  const stub = await StubServer.start(context, () => {
    if (++opened === 1) return { kind: 'break', messages: [created, progress] };
    const later = { ...created, header: { revision: 5n } };
    return { kind: 'break', messages: [later, { canceled: true, cancel_reason: 'enough' }] };
  });
  await run([`--endpoints=${stub.endpoint}`, 'watch', '--rev=100', 'a']);
  const starts = stub.calls.map(
    ({ request }) => (request['create_request'] as { start_revision?: bigint }).start_revision,
  );
  assert.deepEqual(starts, [100n, 100n]);
});

test('saves a complete snapshot or no file', async (context) => {
  const place = directory(context);
  const store = Buffer.alloc(4096, 7);
  const digest = createHash('sha256').update(store).digest();
  const pieces = [store.subarray(0, 1000), store.subarray(1000), digest.subarray(0, 5), digest.subarray(5)];
  const file = join(place, 'backup.db');
  const save = async (answer: StubAnswer) => {
    const stub = await StubServer.start(context, () => answer);
    return run([`--endpoints=${stub.endpoint}`, 'snapshot', 'save', file]);
  };
  const messages = pieces.map((blob) => ({ blob, version: '3.7.0' }));
  const damaged = await save({
    kind: 'answers',
    messages: [{ blob: bytes('x') }, { blob: store.subarray(1) }, { blob: digest }],
  });
  assert.deepEqual([damaged.code, existsSync(file)], [5, false]);
  assert.match(damaged.stderr, /^Error: the snapshot is damaged: its SHA-256 is wrong/);
  const cut = await save({ kind: 'break', messages: messages.slice(0, 2) });
  assert.deepEqual([cut.code, existsSync(file), existsSync(`${file}.part`)], [5, false, false]);
  const saved = await save({ kind: 'answers', messages });
  assert.deepEqual(saved, {
    code: 0,
    stdout: `Snapshot saved at ${file}\nServer version 3.7.0\n`,
    stderr: '',
  });
  assert.deepEqual(readFileSync(file), Buffer.concat(pieces));
});

test('syncs a large snapshot while it arrives, and saves no file if such a sync fails', async (context) => {
  const file = join(directory(context), 'backup.db');
  const messages = Array.from({ length: 6 }, () => ({ blob: Buffer.alloc(2 ** 20) }));
  const stub = await StubServer.start(context, () => ({ kind: 'answers', messages }));
  const save = () => run([`--endpoints=${stub.endpoint}`, 'snapshot', 'save', file]);
  await using handle = await open(import.meta.filename);
  const { mock } = context.mock.method(Object.getPrototypeOf(handle), 'datasync', async () => {});
  mock.mockImplementationOnce(() => Promise.reject(new Error('EIO')));
  assert.match((await save()).stderr, /could not save .*EIO/);
  assert.deepEqual([existsSync(file), existsSync(`${file}.part`)], [false, false]);
  mock.resetCalls();
  assert.deepEqual([(await save()).code, mock.callCount()], [0, 2]);
});

test('adds, updates and removes members, and moves the leader', async (context) => {
  const header = { cluster_id: 0xbabc9795b64f03e3n, member_id: 1n };
  const member = { ID: 0x2an, peerURLs: ['http://m4:2380'] };
  const members = [{ ID: 1n, name: 'm1', peerURLs: ['http://m1:2380'] }, member];
  const stub = await StubServer.start(context, ({ method }) => {
    if (method === 'MemberAdd') return { kind: 'answer', message: { header, member, members } };
    if (method === 'Status') return { kind: 'answer', message: { header, leader: 1n } };
    if (!method.startsWith('Member')) return { kind: 'answer', message: { header } };
    return { kind: 'answer', message: { header, members } };
  });
  const out = async (...line: string[]): Promise<string> =>
    (await run([`--endpoints=${stub.endpoint}`, ...line])).stdout;
  assert.equal(
    await out('member', 'add', 'm4', '--peer-urls', 'http://m4:2380'),
    `Member               2a added to cluster babc9795b64f03e3

ETCD_NAME="m4"
ETCD_INITIAL_CLUSTER="m1=http://m1:2380,m4=http://m4:2380"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://m4:2380"
ETCD_INITIAL_CLUSTER_STATE="existing"
`,
  );
  assert.deepEqual(stub.calls[0]!.request, { peerURLs: ['http://m4:2380'] });
  assert.equal(
    await out('member', 'remove', '2a'),
    'Member               2a removed from cluster babc9795b64f03e3\n',
  );
  assert.equal(
    await out('member', 'promote', '2A'),
    'Member               2a promoted in cluster babc9795b64f03e3\n',
  );
  assert.equal(
    await out('member', 'update', '2a', '--peer-urls=http://m4:1,http://m4:2'),
    'Member               2a updated in cluster babc9795b64f03e3\n',
  );
  assert.deepEqual(stub.calls.at(-1)!.request, { ID: 0x2an, peerURLs: ['http://m4:1', 'http://m4:2'] });
  assert.equal(await out('move-leader', '2a'), 'Leadership transferred from 1 to 2a\n');
  assert.deepEqual(stub.calls.at(-1)!.request, { targetID: 0x2an });
  assert.match(await out('defrag'), /^Finished defragmenting etcd member\[127\.0\.0\.1:\d+\]\. took \S+s\n$/);
});
