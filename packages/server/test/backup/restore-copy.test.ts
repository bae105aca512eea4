/** The filter between a backup and the store of a copy. The drill `copy` tries the whole. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '@synod/consensus';
import { decodeUser, encodeUser, ROW_KIND, rowKey } from '@synod/coordination/auth/account-rows.ts';
import { TABLE } from '@synod/coordination/backend/backend.ts';
import { NAMESPACE_ROW, NAMESPACES_TABLE } from '@synod/coordination/namespaces/namespaces-module.ts';
import { KIND, TREE_TABLE } from '@synod/coordination/tree/tree-rows.ts';
import { ANONYMOUS, accessorOf, userOfToken } from '../../src/capabilities/consul/acl/token-users.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { withoutSecrets } from '../../src/member/restore-copy.ts';

const SECRET = 'of-the-original!';
const rewrite = await withoutSecrets(CAPABILITIES, { sawSetup() {} });

function copied(table: number, key: Uint8Array, value: Uint8Array): Uint8Array | undefined {
  const rows: Uint8Array[] = [];
  const filter = rewrite({
    put: (_table, _key, kept) => void rows.push(kept),
  });
  filter.put(table, key, value);
  assert.ok(!Buffer.concat(rows).includes(SECRET));
  return rows[0];
}

const copiedUser = (name: string, passwordHash?: string) =>
  copied(TABLE.auth, rowKey.write(ROW_KIND.user, 1), encodeUser({ name, passwordHash, roles: ['shop'] }));

test('B13 a user keeps its roles, and can get a new password', () => {
  const { roles, passwordHash } = decodeUser(copiedUser('ann', SECRET)!);
  assert.deepEqual(roles, ['shop']);
  assert.notEqual(passwordHash, undefined);
  assert.equal(decodeUser(copiedUser('app')!).passwordHash, undefined);
});

test('B13 of Consul’s tokens only the anonymous one stays', () => {
  assert.equal(copiedUser(userOfToken(accessorOf(SECRET))), undefined);
  assert.notEqual(copiedUser(userOfToken(ANONYMOUS)), undefined);
});

test('B13 a namespace keeps its authentication, without root’s password', () => {
  const key = { id: 'A', user: 'root', sealedSecret: SECRET, createdMs: 1 };
  const namespace = {
    name: 'team',
    group: 'g',
    protocol: 'zookeeper',
    port: 1,
    quotaBytes: 0,
    requestsPerSecondMax: 0,
  };
  const row = NAMESPACE_ROW.encode({
    ...namespace,
    stage: 'serving',
    root: { edition: 3, passwordHash: SECRET, key },
  });
  assert.equal(NAMESPACE_ROW.decode(copied(NAMESPACES_TABLE, Uint8Array.of(1), row)!).root?.edition, 3);
});

test('B13 a session of ZooKeeper gets another password', () => {
  const writer = new ByteWriter();
  writer.u8(1);
  writer.latin1(SECRET);
  writer.varint(30_000);
  writer.varint(2);
  const row = writer.finish();
  const kept = copied(TREE_TABLE, Uint8Array.of(KIND.session, 1, 2, 3, 4, 5, 6, 7, 8), row)!;
  assert.deepEqual([kept.length, kept.slice(-4)], [row.length, row.slice(-4)]);
});
