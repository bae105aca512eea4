/**
 * Ports for plaintext, TLS or both. The tests use Unix sockets, because two addresses can share one without a fixed
 * port.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import type { SocketAddress } from '../../src/sockets/socket-address.ts';
import { ListeningPorts } from '../../src/tls/listening-ports.ts';
import { createSecureServer } from '../../src/tls/secure-server.ts';
import { RecordedEvents } from '../recorded-events.ts';
import { CertificateFolder, TestAuthority } from './test-authority.ts';

const LIMIT = { timeout: 300_000 };

/** Answers every connection with its protocol and the received text. */
async function listening(t: TestContext, addresses: (path: string) => readonly SocketAddress[]) {
  const directory = mkdtempSync(join(tmpdir(), 'synod-ports-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, 'socket');
  const authority = new TestAuthority();
  const own = new CertificateFolder(t).issued('server', authority.issue());
  const admitted = new RecordedEvents<Socket>();
  const answer = (how: string) => (socket: Socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (bytes: Buffer) => socket.end(`${how} ${bytes}`));
  };
  const ports = new ListeningPorts({
    admit: (socket) => {
      admitted.push(socket);
      return true;
    },
    onPlain: answer('plain'),
    secure: () =>
      createSecureServer({
        config: {
          own,
          requiresCertificate: false,
          commonNameIsUser: false,
          checksAddress: false,
          versionMin: 'TLSv1.2',
        },
        protocols: [],
        onSocket: answer('secure'),
        onRefused: (_, { reason }) => assert.fail(reason),
      }),
    onTrouble: (error) => assert.fail(error),
  });
  t.after(() => ports.close());
  await ports.open(addresses(path));
  const said = async (socket: Socket, words: string): Promise<string> => {
    t.after(() => socket.destroy());
    socket.write(words);
    let text = '';
    for await (const chunk of socket) text += chunk;
    return text;
  };
  return {
    path,
    ports,
    admitted,
    plain: (words: string) => said(connect({ path }), words),
    secure: (words: string) =>
      said(connectTls({ path, ca: authority.certificate, servername: 'localhost' }), words),
  };
}

test('an address that is listed with both schemes accepts both', LIMIT, async (t) => {
  for (const first of [true, false]) {
    const { plain, secure, ports, admitted } = await listening(t, (path) => [
      { path, isSecure: first },
      { path, isSecure: !first },
      { path, isSecure: first },
    ]);
    const long = 'x'.repeat(10_000);
    assert.deepEqual(await Promise.all([plain('hello'), secure('hello'), secure(long)]), [
      'plain hello',
      'secure hello',
      `secure ${long}`,
    ]);
    assert.equal(admitted.all.length, 3, 'each connection is counted once');
    assert.equal(ports.ports.length, 3);
  }
});

test('an address with one scheme accepts only that', LIMIT, async (t) => {
  const plainly = await listening(t, (path) => [{ path }]);
  assert.equal(await plainly.plain('hello'), 'plain hello');
  assert.match(await plainly.secure('hello').catch(String), /^Error|^$/);
  assert.equal((await listening(t, (path) => [{ path, isSecure: true }])).admitted.all.length, 0);
});

for (const schemes of [[false], [true], [false, true]])
  test(`a crowd is accepted first, and then served (TLS: ${schemes})`, LIMIT, async (t) => {
    const port = await listening(t, (path) => schemes.map((isSecure) => ({ path, isSecure })));
    const how = schemes.at(-1) ? 'secure' : 'plain';
    const answers = Array.from({ length: 20 }, (_, at) => port[how](`${at}`));
    await port.admitted.until(() => port.admitted.all.length === 20);
    assert.ok(port.admitted.all.filter((socket) => socket.bytesRead > 0).length < 5);
    assert.deepEqual(
      await Promise.all(answers),
      answers.map((_, at) => `${how} ${at}`),
    );
  });

test('closing ends the connections that are held', LIMIT, async (t) => {
  const { ports, plain, admitted } = await listening(t, (path) => [{ path }]);
  const answers = Array.from({ length: 20 }, () => plain('hello').catch(() => ''));
  await admitted.until(() => admitted.all.length === 20);
  await ports.close();
  assert.ok((await Promise.all(answers)).filter(Boolean).length < 5);
});

test('addresses with port 0 share no port', LIMIT, async (t) => {
  const any = { host: '127.0.0.1', port: 0 };
  const { ports } = await listening(t, () => [any, { ...any, isSecure: true }]);
  const [first, second] = ports.ports;
  assert.ok(first !== second && first! > 0 && second! > 0);
});

test('closing ends connections that have sent nothing yet', LIMIT, async (t) => {
  const { path, ports, admitted } = await listening(t, (path) => [{ path }, { path, isSecure: true }]);
  const silent = connect({ path });
  silent.on('error', () => undefined).resume();
  await admitted.until(() => true);
  const closed = once(silent, 'close');
  await ports.close();
  await closed;
});
