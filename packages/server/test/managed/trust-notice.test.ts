/** What a TrustNotice does to both ends of a link, with the certificates of a managed cluster. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import type { StoredAuthority } from '@synod/coordination/setup/setup-module.ts';
import { until } from '@synod/network/test/until.ts';
import { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import { createSecureServer } from '@synod/network/tls/secure-server.ts';
import type { TlsConfig, TrustNotice } from '@synod/network/tls/tls-config.ts';
import { issue, newAuthority } from '../../src/member/managed/authority.ts';
import { DAY_MS } from '../../src/member/managed/limits.ts';

const KEYS = ['key'];
const host = '127.0.0.1';

async function echoes(socket: TLSSocket): Promise<boolean> {
  const before = socket.bytesRead;
  socket.write('x');
  await until(() => socket.destroyed || socket.bytesRead > before);
  return !socket.destroyed;
}

test('MC12 a notice closes the connections of the leaked CA in both directions, and no others', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-notice-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const leaked = newAuthority(KEYS);
  const sound = newAuthority(KEYS, leaked);
  const party = async (commonName: string, authority: StoredAuthority) => {
    const own = join(directory, commonName);
    writeFileSync(
      own,
      issue(authority, KEYS, { commonName, lifetimeMs: DAY_MS, hosts: [host], use: undefined }),
    );
    writeFileSync(`${own}.ca`, sound.trusted.join(''));
    const config: TlsConfig = {
      own: { certificateFile: own, keyFile: own },
      authoritiesFile: `${own}.ca`,
      noticeFile: `${own}.notice`,
      requiresCertificate: true,
      checksAddress: false,
      commonNameIsUser: false,
      versionMin: 'TLSv1.3',
    };
    const onSocket = (socket: TLSSocket) => socket.on('error', () => {}).pipe(socket);
    const { server } = createSecureServer({ config, protocols: [], onSocket, onRefused() {} });
    await once(server.listen(0, host), 'listening');
    t.after(() => server.close());
    const dialer = new SecureDialer(config);
    return {
      own,
      port: (server.address() as AddressInfo).port,
      async dial({ port }: { readonly port: number }): Promise<TLSSocket> {
        const socket = await dialer.dial({ host, port }, t.signal);
        t.after(() => socket.destroy());
        return socket.on('error', () => {}).resume();
      },
    };
  };
  const [member, peer, shop, root] = await Promise.all([
    party('m1', sound),
    party('m2', sound),
    party('shop', leaked),
    party('root', leaked),
  ]);
  const kept = await Promise.all([member.dial(peer), peer.dial(member), shop.dial(member)]);
  const closed = await Promise.all([member.dial(root), root.dial(member)]);
  for (const socket of [...kept, ...closed]) assert.ok(await echoes(socket));

  const notice: TrustNotice = { edition: '1', leakedAuthorities: leaked.trusted[0]!, commonNames: ['shop'] };
  writeFileSync(`${member.own}.ca`, sound.trusted[0]!);
  writeFileSync(`${member.own}.notice`, JSON.stringify(notice));
  await until(() => closed.every(({ destroyed }) => destroyed));
  for (const socket of [...kept, await shop.dial(member)]) assert.ok(await echoes(socket));
  assert.equal(await root.dial(member).then(echoes, () => false), false);
});
