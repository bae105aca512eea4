/** Which clients a TLS port accepts and refuses, and with which reasons (T1–T6, T11, T12). */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect as connectPlain, Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect, createSecureContext, Server, TLSSocket } from 'node:tls';
import type { Dns } from '../../src/dns/dns.ts';
import { chooseFor } from '../../src/tls/further-certificates.ts';
import {
  HANDSHAKE_TIMEOUT_MS,
  HANDSHAKES_MAX,
  HELLOS_A_TURN,
  PIECE_BYTES_MAX,
} from '../../src/tls/limits.ts';
import { SecureDialer } from '../../src/tls/secure-dialer.ts';
import { createSecureServer } from '../../src/tls/secure-server.ts';
import { serverNameIn } from '../../src/tls/server-name.ts';
import type { SharedNames, TlsConfig } from '../../src/tls/tls-config.ts';
import { KnownDns } from '../dns/known-dns.ts';
import { RecordedEvents } from '../recorded-events.ts';
import { CertificateFolder, type Issued, TestAuthority } from './test-authority.ts';

const LIMIT = { timeout: 300_000 };

interface ServerParts {
  /** Accepted connections stay open instead of being closed after a greeting. */
  readonly keeps?: boolean;
  readonly dns?: Dns;
}

async function world(t: TestContext, rules: Partial<TlsConfig> = {}, { keeps, dns }: ServerParts = {}) {
  const authority = new TestAuthority();
  const folder = new CertificateFolder(t);
  const refused = new RecordedEvents<string>();
  const secure = createSecureServer({
    config: {
      own: folder.issued('server', authority.issue()),
      authoritiesFile: folder.write('ca.pem', authority.certificate),
      revocationFile: folder.write('crl', authority.revocations()),
      requiresCertificate: true,
      commonNameIsUser: true,
      checksAddress: false,
      versionMin: 'TLSv1.2',
      ...rules,
    },
    protocols: ['http/1.1', 'h2'],
    onSocket: (socket, commonName) => {
      socket.on('error', () => {});
      if (keeps === true) socket.write('stay');
      else socket.end(`welcome ${commonName}`);
    },
    dns,
    onRefused: (_, { reason }) => refused.push(reason),
  });
  secure.server.listen(0, '127.0.0.1', 2 * HANDSHAKES_MAX);
  await once(secure.server, 'listening');
  t.after(() => {
    secure.abandonHandshakes();
    secure.server.close();
  });
  const { port } = secure.server.address() as AddressInfo;
  const { abandonHandshakes } = secure;

  /** The server's greeting to a client with this certificate; empty: it was refused. */
  const ask = (shown: Issued | undefined, options: ConnectionOptions = {}) => {
    const socket = connect({
      host: '127.0.0.1',
      port,
      ca: authority.certificate,
      ...(shown === undefined ? {} : { cert: shown.certificate, key: shown.key }),
      ...options,
    });
    let text = '';
    return new Promise<{ text: string; alpn: unknown; serial: string | undefined }>((resolve) => {
      let alpn: unknown;
      let serial: string | undefined;
      socket.on('secureConnect', () => {
        alpn = socket.alpnProtocol;
        serial = socket.getPeerX509Certificate()?.serialNumber;
      });
      socket.on('data', (chunk: Buffer) => {
        text += chunk.toString();
      });
      socket.on('error', () => {});
      socket.on('close', () => resolve({ text, alpn, serial }));
    });
  };
  return { authority, folder, refused, port, ask, abandonHandshakes, server: secure.server };
}

for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
  test(
    `T1 accepts a valid certificate and reports its common name, and refuses all others (${maxVersion})`,
    LIMIT,
    async (t) => {
      const { authority, folder, refused, ask } = await world(t);
      const refusalOf = async (shown: Issued | undefined): Promise<string> => {
        const count = refused.all.length;
        assert.equal((await ask(shown, { maxVersion })).text, '');
        return await refused.until(() => refused.all.length > count, 1);
      };
      const alice = authority.issue({ commonName: 'alice' });
      assert.equal((await ask(alice, { maxVersion })).text, 'welcome alice');
      await refusalOf(undefined);
      assert.match(refused.all.at(-1)!, /it showed no certificate/);
      await refusalOf(new TestAuthority('stranger').issue());
      assert.match(refused.all.at(-1)!, /authority that is not trusted/);
      await refusalOf(new TestAuthority().issue());
      assert.match(refused.all.at(-1)!, /not signed by the authority|not trusted/);
      await refusalOf(authority.issue({ notAfter: new Date('2001-01-01T00:00:00Z') }));
      assert.match(refused.all.at(-1)!, /has expired/);
      authority.revoke(alice);
      for (const list of [authority.revocations(), authority.revocationsInPem()]) {
        folder.write('crl', list);
        await refusalOf(alice);
        assert.match(refused.all.at(-1)!, /was revoked/);
      }
      assert.equal((await ask(authority.issue({ commonName: 'bob' }), { maxVersion })).text, 'welcome bob');
    },
  );
}

test(
  'T16 an outdated revocation list still counts, and does not lock out other certificates',
  LIMIT,
  async (t) => {
    const { authority, folder, refused, ask } = await world(t);
    const [alice, bob] = ['alice', 'bob'].map((commonName) => authority.issue({ commonName }));
    authority.revoke(alice!);
    folder.write('crl', authority.revocations(new Date('2001-01-01T00:00:00Z')));
    assert.equal((await ask(bob)).text, 'welcome bob');
    assert.equal((await ask(alice)).text, '');
    assert.deepEqual(refused.all, ['its certificate was revoked']);
    folder.write('crl', 'nonsense');
    assert.equal((await ask(bob)).text, '');
    assert.match(
      refused.all.at(-1)!,
      /crl, the list of revoked certificates, cannot be read: it is not in DER/,
    );
  },
);

test(
  'T16 a list for one of several authorities does not affect certificates of the others',
  LIMIT,
  async (t) => {
    const { authority, folder, refused, port, ask } = await world(t);
    const between = new TestAuthority('between', authority);
    const chained = (issued: Issued): Issued => ({
      ...issued,
      certificate: issued.certificate + between.certificate,
    });
    assert.equal((await ask(chained(between.issue({ commonName: 'carol' })))).text, 'welcome carol');
    assert.deepEqual(refused.all, []);

    // Revoking an authority revokes what it signed: here the server's certificate.
    const own = folder.issued('server', chained(between.issue()));
    const dialer = new SecureDialer({
      own,
      authoritiesFile: folder.write('ca.pem', authority.certificate),
      revocationFile: folder.write('crl', authority.revocations()),
      requiresCertificate: true,
      commonNameIsUser: false,
      checksAddress: false,
      versionMin: 'TLSv1.2',
    });
    const dial = () => dialer.dial({ host: '127.0.0.1', port, isSecure: true }, t.signal);
    (await dial()).destroy();
    authority.revoke(between);
    folder.write('crl', authority.revocations());
    await assert.rejects(dial(), { message: 'its certificate was revoked' });
  },
);

test('T2 accepts only verified certificates with an allowed name', LIMIT, async (t) => {
  const hostname = await world(t, { allowedNames: { kind: 'hostname', names: ['a.test', '10.0.0.1'] } });
  for (const host of ['a.test', '10.0.0.1'])
    assert.equal((await hostname.ask(hostname.authority.issue({ hosts: [host] }))).text, 'welcome member');
  assert.equal(
    (await hostname.ask(hostname.authority.issue({ commonName: 'a.test', hosts: ['b.test'] }))).text,
    '',
  );
  assert.match(hostname.refused.all.at(-1)!, /none of the names that are let in \(a\.test,10\.0\.0\.1\)/);
  const common = await world(t, { allowedNames: { kind: 'commonName', names: ['m1', 'CN=x,y'] } });
  for (const commonName of ['m1', 'CN=x,y'])
    assert.equal((await common.ask(common.authority.issue({ commonName }))).text, `welcome ${commonName}`);
  assert.equal((await common.ask(common.authority.issue({ commonName: 'm2\nCN=m1' }))).text, '');
});

test('T2 a dialer accepts only a server with an allowed name', LIMIT, async (t) => {
  const { authority, folder, port } = await world(t);
  const dial = (name: string) =>
    new SecureDialer({
      own: folder.issued('dialer', authority.issue()),
      authoritiesFile: folder.write('ca.pem', authority.certificate),
      allowedNames: { kind: 'commonName', names: [name] },
      requiresCertificate: true,
      commonNameIsUser: false,
      checksAddress: false,
      versionMin: 'TLSv1.2',
    }).dial({ host: '127.0.0.1', port, isSecure: true }, t.signal);
  (await dial('member')).destroy();
  await assert.rejects(
    dial('other').then((socket) => socket.destroy()),
    /none of the names that are let in \(other\)/,
  );
});

test(
  'T3 files are read again at each handshake; while they cannot be read, connections are refused',
  LIMIT,
  async (t) => {
    const { authority, folder, refused, ask } = await world(t);
    const client = authority.issue();
    const first = await ask(client);
    const next = authority.issue();
    folder.issued('server', next);
    assert.notEqual((await ask(client)).serial, first.serial);
    assert.equal((await ask(client)).serial, new X509Certificate(next.certificate).serialNumber);
    folder.write('server.pem', 'nonsense');
    assert.equal((await ask(client)).text, '');
    assert.match(refused.all.at(-1)!, /server\.pem has no certificate in PEM/);
    folder.issued('server', authority.issue());
    assert.equal((await ask(client)).text, 'welcome member');
    const other = new TestAuthority('other');
    folder.write('ca.pem', authority.certificate + other.certificate);
    assert.equal((await ask(client)).text, 'welcome member');
  },
);

test(
  'T4 a client that offers HTTP/1.1 gets it, because of the gateway; one that offers only h2 gets that',
  LIMIT,
  async (t) => {
    const { authority, ask } = await world(t);
    const client = authority.issue();
    const chosen = async (...ALPNProtocols: string[]) => (await ask(client, { ALPNProtocols })).alpn;
    assert.equal(await chosen('h2'), 'h2');
    assert.equal(await chosen('grpc-exp', 'h2'), 'h2');
    assert.equal(await chosen('h2', 'http/1.1'), 'http/1.1');
    assert.equal((await ask(client)).alpn, false);
  },
);

test('T5 the log names plaintext on a TLS port', LIMIT, async (t) => {
  const { refused, port } = await world(t);
  for (const words of [
    'GET / HTTP/1.1\r\n\r\n',
    'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
    'SYNODPEER\n and more than that',
  ]) {
    const count = refused.all.length;
    const socket = connectPlain(port, '127.0.0.1').on('error', () => {});
    socket.write(words);
    await refused.until(() => refused.all.length > count, 1);
    assert.match(refused.all.at(-1)!, /plaintext came to an address that speaks TLS/);
    socket.destroy();
  }
});

test('T6 uses only the configured versions and cipher suites', LIMIT, async (t) => {
  const old = await world(t, { versionMax: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' });
  const client = old.authority.issue();
  assert.equal((await old.ask(client, { minVersion: 'TLSv1.3' })).text, '');
  assert.equal((await old.ask(client, { ciphers: 'ECDHE-ECDSA-AES256-GCM-SHA384' })).text, '');
  assert.equal((await old.ask(client)).text, 'welcome member');
});

test('T11 open connections do not count as handshakes, and survive when handshakes are abandoned', {
  timeout: 300_000,
}, async (t) => {
  const { authority, port, abandonHandshakes } = await world(t, {}, { keeps: true });
  const shown = authority.issue();
  const secureContext = createSecureContext({
    ca: authority.certificate,
    cert: shown.certificate,
    key: shown.key,
  });
  const stay = () =>
    new Promise<ReturnType<typeof connect>>((resolve, reject) => {
      const socket = connect({ host: '127.0.0.1', port, secureContext });
      t.after(() => socket.destroy());
      socket
        .on('error', reject)
        .on('close', () => reject(new Error('closed')))
        .once('data', () => resolve(socket));
    });
  const kept = [await stay()];
  while (kept.length <= HANDSHAKES_MAX) kept.push(...(await Promise.all(Array.from({ length: 27 }, stay))));
  const half = connectPlain(port, '127.0.0.1');
  await once(half, 'connect');
  // Earlier connections have been accepted when this one has.
  await stay();
  abandonHandshakes();
  await once(half, 'close');
  assert.deepEqual(
    kept.filter(({ destroyed }) => destroyed),
    [],
  );
});

test("T12 a certificate must match the client's address if that is configured", LIMIT, async (t) => {
  const dns = new KnownDns({ addresses: { 'here.test': ['127.0.0.1'], 'there.test': ['10.0.0.1'] } });
  const strict = await world(t, { checksAddress: true }, { dns });
  const said = async (...hosts: string[]) => (await strict.ask(strict.authority.issue({ hosts }))).text;
  for (const hosts of [['127.0.0.1'], ['here.test'], []])
    assert.equal(await said(...hosts), 'welcome member');
  assert.deepEqual(strict.refused.all, []);
  for (const host of ['10.0.0.1', 'there.test']) {
    assert.equal(await said(host), '');
    const words = new RegExp(
      `^its certificate is for ${host}, not for 127\\.0\\.0\\.1, where it connects from`,
    );
    assert.match(strict.refused.all.at(-1)!, words);
  }
  const lax = await world(t, { checksAddress: false }, { dns });
  assert.equal((await lax.ask(lax.authority.issue({ hosts: ['10.0.0.1'] }))).text, 'welcome member');
});

test('T12 connections that wait for DNS end when handshakes are abandoned', LIMIT, async (t) => {
  const silent = new Promise<never>(() => {});
  const asked = new RecordedEvents<string>();
  const ask = (host: string): Promise<never> => {
    asked.push(host);
    return silent;
  };
  const {
    authority,
    ask: connected,
    abandonHandshakes,
  } = await world(t, { checksAddress: true }, { dns: { services: ask, addresses: ask, names: ask } });
  const ended = connected(authority.issue({ hosts: ['slow.test'] }));
  await asked.until((host) => host === 'slow.test');
  abandonHandshakes();
  assert.equal((await ended).text, '');
});

test('T11 a handshake that has timed out is closed', LIMIT, async (t) => {
  const { port, refused } = await world(t);
  const timers = t.mock.method(
    TLSSocket.prototype,
    'setTimeout',
    function (this: TLSSocket, _: number, late: () => void) {
      return Socket.prototype.setTimeout.call(this, 1, late);
    },
  );
  const socket = connectPlain(port, '127.0.0.1').resume();
  socket.write('ruok');
  await once(socket, 'close');
  assert.equal(timers.mock.calls[0]!.arguments[0], HANDSHAKE_TIMEOUT_MS);
  assert.equal(refused.all.length, 1);
});

test('T11 silent connections of one address make way for a newcomer', LIMIT, async (t) => {
  const { authority, port, ask } = await world(t);
  const silent = Array.from({ length: HANDSHAKES_MAX }, () =>
    connectPlain(port, '127.0.0.1').on('error', () => {}),
  );
  t.after(() => {
    for (const socket of silent) socket.destroy();
  });
  await Promise.all(silent.map((socket) => once(socket, 'connect')));
  assert.equal((await ask(authority.issue())).text, 'welcome member');
});

test(
  'T18 a client gets the certificate of the name that it asks for, under the same rules',
  LIMIT,
  async (t) => {
    const [owner, files] = [new TestAuthority('owner'), new CertificateFolder(t)];
    const write = (name: string, ...hosts: string[]): string => {
      const { certificate, key } = owner.issue({ commonName: name, hosts });
      return files.write(name, certificate + key);
    };
    const { certificate, key } = owner.issue({ hosts: ['*.a.test'], notAfter: new Date(Date.now() - 1000) });
    const further = [
      files.write('expired', certificate + key),
      write('wildcard', '*.a.test'),
      '/missing',
      write('exact', 'b.a.test', 'localhost'),
    ];
    const { authority, port, ask } = await world(t, { further: { files: further, sharedNames: 'own' } });
    const shownFor = async (servername: string) => {
      const socket = connect({ host: '127.0.0.1', port, servername, rejectUnauthorized: false }).on(
        'error',
        () => {},
      );
      await once(socket, 'secureConnect');
      const { subject } = socket.getPeerCertificate();
      socket.destroy();
      return subject.CN;
    };
    const names = ['c.a.test', 'B.a.test.', 'a.test', 'localhost', '', 'a b.a.test'];
    assert.deepEqual(await Promise.all(names.map(shownFor)), [
      'wildcard',
      'exact',
      'member',
      'member',
      'member',
      'member',
    ]);
    write('exact', 'a.test');
    assert.deepEqual([await shownFor('a.test'), await shownFor('b.a.test')], ['exact', 'wildcard']);

    const named = { servername: 'a.test', ca: owner.certificate };
    assert.equal((await ask(authority.issue(), named)).text, 'welcome member');
    assert.equal((await ask(owner.issue(), named)).text, '');
  },
);

test('T18 a name that both certificates have goes by the rule of the port', () => {
  const certificateOf = (...hosts: string[]) =>
    new X509Certificate(new TestAuthority().issue({ hosts }).certificate);
  const further = [{ certificate: certificateOf('*.a.test', 's3.a.test') }];
  const usual = certificateOf('m1.a.test', 's3.a.test');
  const takenBy = (rule: SharedNames) =>
    ['m1', 's3', 'other'].filter((host) => chooseFor(`${host}.a.test`, further, usual, rule));
  assert.deepEqual(takenBy('own'), ['other']);
  assert.deepEqual(takenBy('furtherUnlessWildcard'), ['s3', 'other']);
  assert.deepEqual(takenBy('further'), ['m1', 's3', 'other']);
});

test('T18 no part of a hello and no damage to it makes the search for the name throw', async () => {
  const hello = await new Promise<Buffer>((write) =>
    connect({ servername: 'a.test', socket: new Duplex({ read() {}, write }) }),
  );
  assert.equal(serverNameIn(hello), 'a.test');
  for (let at = 0; at < hello.length; at++) {
    serverNameIn(hello.subarray(0, at));
    for (const byte of [0, 255]) serverNameIn(Buffer.from(hello).fill(byte, at, at + 1));
  }
});

/** A port creates a server when it first shows a certificate. */
function listenToTlsServers<Value>(t: TestContext, event: string, listener: (value: Value) => void): void {
  const { emit } = Server.prototype;
  t.mock.method(Server.prototype, 'emit', function (this: Server, ...words: Parameters<typeof emit>) {
    if (!this.listeners(event).includes(listener)) this.on(event, listener);
    return emit.apply(this, words);
  });
}

test('T11 more hellos than there are places are all answered, a few in each turn', LIMIT, async (t) => {
  const { authority, port, server, refused } = await world(t, { requiresCertificate: false });
  const count = HANDSHAKES_MAX + 20;
  const accepted = new RecordedEvents<number>();
  server.on('connection', () => accepted.push(1));
  const sockets = Array.from({ length: count }, () => connectPlain(port, '127.0.0.1'));
  await accepted.until(() => accepted.all.length === count);
  // In TLS 1.3 the server makes this key when it answers a hello.
  let [inTurn, mostInTurn] = [0, 0];
  listenToTlsServers(t, 'keylog', (line: Buffer) => {
    if (!line.includes('SERVER_HANDSHAKE_TRAFFIC_SECRET')) return;
    if (inTurn++ === 0) setImmediate(() => (inTurn = 0));
    mostInTurn = Math.max(mostInTurn, inTurn);
  });
  const secureContext = createSecureContext({ ca: authority.certificate });
  const greetings = sockets.map((socket) => textOf(connect({ socket, host: '127.0.0.1', secureContext })));
  assert.deepEqual(new Set(await Promise.all(greetings)), new Set(['welcome undefined']));
  assert.deepEqual(refused.all, []);
  assert.ok(mostInTurn > 0 && mostInTurn <= 2 * HELLOS_A_TURN, `${mostInTurn} hellos in a turn`);
});

test('large writes reach TLS in pieces, whole and in order', LIMIT, async (t) => {
  const { authority, ask } = await world(t, {}, { keeps: true });
  const { mock } = t.mock.method(TLSSocket.prototype as Required<TLSSocket>, '_writev');
  const [long, short] = ['0123456'.repeat(PIECE_BYTES_MAX / 2), 'short'];
  listenToTlsServers(t, 'secureConnection', (socket: TLSSocket) => {
    socket.write(short);
    socket.write(Buffer.from(long).toString('hex'), 'hex');
    socket.write(short, () => socket.end(Buffer.from(long)));
  });
  assert.ok((await ask(authority.issue())).text === `stay${short}${long}${short}${long}`);
  const sizes = mock.calls.map(({ arguments: [chunks] }) =>
    chunks.reduce((sum, { chunk }) => sum + chunk.length, 0),
  );
  assert.deepEqual([sizes.length, Math.max(...sizes)], [8, PIECE_BYTES_MAX]);
});
