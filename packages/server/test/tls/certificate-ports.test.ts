/** `--client-cert-ports`, and renewed certificates at every port. PostgreSQL's ports are in the interop tests. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { RPC } from '@synod/client/rpc.ts';
import { GuardedMember, PASSWORD } from '../authority/guarded-member.ts';
import { grpcFrame, grpcReply } from '../authority/secure-requests.ts';
import { refused, warnings } from '../config/read.ts';

const member = new GuardedMember([
  '--client-cert-ports=etcd:optional,consul:optional,zookeeper:optional,dashboard:optional,metrics,webdav',
]);
const CERTIFICATES = ['valid', 'no', 'foreign', 'expired', 'revoked'];
const OPTIONAL = ['valid', 'no'];
const SERVED = {
  clients: OPTIONAL,
  consul: OPTIONAL,
  zookeeper: OPTIONAL,
  dashboard: OPTIONAL,
  metrics: ['valid'],
  webdav: ['valid'],
  s3: CERTIFICATES,
  sqs: CERTIFICATES,
};
const TLS = '--cert-file=c --key-file=k --trusted-ca-file=a';

function isServed(port: string, certificate: string): Promise<boolean> {
  const request = port === 'zookeeper' ? 'srvr' : 'GET /none HTTP/1.1\r\nhost: localhost\r\n\r\n';
  return member
    .sender('none', certificate)
    .tls.exchange(member.port(port), request, 1)
    .then(
      (answer) => answer.length > 0,
      () => false,
    );
}

test('T1: each port asks for certificates as the list says, and the log names the flag', async () => {
  for (const [port, served] of Object.entries(SERVED))
    for (const certificate of CERTIFICATES)
      assert.equal(
        await isServed(port, certificate),
        served.includes(certificate),
        `${port}, ${certificate}`,
      );
  await member.log.until((line) => line.includes('--client-cert-ports to a list without webdav'));
});

test('T9: an optional certificate names the user, unless a token or password does', async () => {
  for (const [name, certificate, expected] of [
    ['none', 'no', 'empty 403 401'],
    ['none', 'root', 'ok 200 200'],
    ['root', 'no', 'ok 200 200'],
    ['root', 'root', 'ok 200 200'],
    ['reader', 'root', 'denied 403 403'],
  ] as const) {
    const sender = member.sender(name, certificate);
    const { tls, token, user } = sender;
    const headers = user === undefined ? {} : { 'x-consul-token': `${user}:${PASSWORD}` };
    const replies = await Promise.all([
      grpcReply(tls.openGrpc(member.port('clients'), RPC.userList.path, token).end(grpcFrame(Buffer.of()))),
      tls.http(member.port('consul'), 'GET /v1/acl/tokens', { headers }),
      member.page(sender, 'backupHistory', {}),
    ]);
    assert.equal(replies.map(({ status }) => status).join(' '), expected, `${name}, ${certificate}`);
  }
});

test('T3: a client gets no second handshake, in which it could show another certificate', async (t) => {
  const socket = connect({
    host: '127.0.0.1',
    port: member.port('consul'),
    maxVersion: 'TLSv1.2',
    rejectUnauthorized: false,
  });
  t.after(() => socket.destroy());
  await once(socket.resume(), 'secureConnect');
  const outcome = await new Promise((resolve) => socket.on('error', resolve).renegotiate({}, resolve));
  assert.match(String(outcome), /no renegotiation/);
});

test('T3: every port uses a replaced certificate and authority at the next connection', async () => {
  member.rotate();
  for (const port of Object.keys(SERVED)) assert.ok(await isServed(port, 'next'), port);
});

test('refuses a list that would leave a port open by a slip', () => {
  for (const list of ['etdc', 'etcd:optinal', ',', 'etcd;consul', 'constructor'])
    assert.match(
      refused(`${TLS} --client-cert-ports=${list}`).message,
      /NAME:optional, and the names are etcd/,
    );
  assert.match(refused(`${TLS} --client-cert-ports=etcd,etcd:optional`).message, /names etcd twice/);
  for (const flags of ['', '--auto-tls --trusted-ca-file=a', '--cert-file=c --key-file=k'])
    assert.match(refused(`${flags} --client-cert-ports=etcd`).message, /give --trusted-ca-file/);
});

test('warns of the encrypted ports that certificates lock, unless the list is given', () => {
  const flags = `${TLS} --listen-s3-urls=https://127.0.0.1:1 --listen-sqs-urls=http://127.0.0.1:2 --listen-dashboard-urls=https://127.0.0.1:3`;
  assert.match(
    warnings(flags).join(),
    /locks out most clients of s3, dashboard: .*--client-cert-ports=etcd,/,
  );
  assert.doesNotMatch(warnings(`${flags} --client-cert-ports=s3`).join(), /locks out/);
});
