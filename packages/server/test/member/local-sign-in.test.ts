/** Users sign in at a member without a quorum, for what that member answers by itself. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { LOCAL_SIGN_IN_HEADER } from '@synod/client/sign-in.ts';
import { connectGrpc } from '@synod/network/grpc/client.ts';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { AuthClient, bytes, tokenOf } from './auth-client.ts';
import { TestCluster, type TestMember } from './test-cluster.ts';

const INVALID = 'etcdserver: invalid auth token';

for (const protocol of PROTOCOLS)
  for (const kind of ['simple', 'jwt'] as const)
    test(`A16 a local token allows no write, and works at no other member: ${kind} tokens, ${protocol}`, {
      timeout: 120_000,
    }, async (t) => {
      const directory = mkdtempSync(join(tmpdir(), 'synod-local-'));
      t.after(() => rmSync(directory, { recursive: true, force: true }));
      const privateKeyFile = join(directory, 'secret');
      writeFileSync(privateKeyFile, 'a secret that only this test uses, of some length');
      const cluster = await TestCluster.started(t, {
        protocol,
        tokens:
          kind === 'simple'
            ? { kind }
            : { kind, signMethod: 'HS256', ttlMs: 300_000, privateKeyFile, publicKeyFile: undefined },
        onHost: (host) => host.calls.forward('probe', async () => ({})),
      });
      const [survivor, other, third] = cluster.members as [TestMember, TestMember, TestMember];
      const call = async (member: TestMember, token: string | undefined, name: string, request = {}) => {
        const client = new AuthClient(member, token);
        return await client.call(name, request).finally(() => client.close());
      };
      await call(survivor, undefined, 'Auth/UserAdd', { name: 'root', password: 'old' });
      await call(survivor, undefined, 'Auth/UserGrantRole', { user: 'root', role: 'root' });
      await call(survivor, undefined, 'Auth/UserAdd', { name: 'u', password: 'u' });
      await call(survivor, undefined, 'KV/Put', { key: bytes('a'), value: bytes('kept') });
      await call(survivor, undefined, 'Auth/AuthEnable');
      await Promise.all([other, third].map((member) => cluster.stop(member)));

      const port = survivor.running!.clientPorts[0]!;
      const synod = (user: string, ...line: string[]) =>
        run([`--endpoints=127.0.0.1:${port}`, `--user=${user}`, ...line]);
      const file = join(directory, 'backup.db');
      for (const line of [
        ['endpoint', 'status'],
        ['member', 'list', '--consistency=s'],
        ['snapshot', 'save', file],
      ]) {
        const { code, stderr } = await synod('root:old', '--command-timeout=30s', ...line);
        assert.deepEqual([code, stderr], [0, ''], line.join(' '));
      }
      assert.match((await synod('root:wrong', 'endpoint', 'status')).stderr, /authentication failed/);
      assert.equal((await synod('root:old', 'get', 'a', '--consistency=s')).stdout, 'a\nkept\n');
      for (const line of [
        ['get', 'a', '--consistency=s'],
        ['snapshot', 'save', `${file}.u`],
        ['backup', 'create', join(directory, 'backups')],
        ['recover', '--yes'],
      ])
        assert.match((await synod('u:u', ...line)).stderr, /permission denied|role root/, line.join(' '));
      const ofEtcd = new AuthClient(survivor, 'true', 'hasleader');
      t.after(() => ofEtcd.close());
      assert.match(
        (await ofEtcd.call('Auth/Authenticate', { name: 'root', password: 'old' })).text,
        /no leader/,
      );

      const signIn = new AuthClient(survivor, 'true', LOCAL_SIGN_IN_HEADER);
      t.after(() => signIn.close());
      const token = String(
        (await signIn.call('Auth/Authenticate', { name: 'root', password: 'old' })).answer['token'],
      );
      await (await cluster.start(other)).ready;
      const root = await until(() => tokenOf(survivor, 'root', 'old').catch(() => undefined));
      assert.equal((await call(survivor, token, 'Maintenance/Status')).text, 'OK');
      assert.equal((await call(other, token, 'Maintenance/Status')).text, INVALID);
      assert.equal((await call(survivor, token, 'KV/Put', { key: bytes('a') })).text, INVALID);
      assert.equal((await call(survivor, token, 'KV/Range', { key: bytes('a') })).text, INVALID);
      assert.equal((await call(survivor, token, 'Auth/RoleAdd', { name: 'r' })).text, INVALID);

      const grpc = connectGrpc({ host: '127.0.0.1', port });
      t.after(() => grpc.destroy());
      const writer = new ProtobufWriter();
      OWN_CALL.request.encode(writer, { service: 'probe', input: '{}' });
      const probe = writer.finish();
      const probed = async (text: string) =>
        (await grpc.call(OWN_CALL.path, probe, { metadata: [['token', text]] })).status.text;
      assert.deepEqual([await probed(root), await probed(token)], ['', INVALID]);

      await call(survivor, root, 'Auth/UserChangePassword', { name: 'root', password: 'new' });
      assert.equal((await call(survivor, token, 'Maintenance/Status')).text, INVALID);
    });
