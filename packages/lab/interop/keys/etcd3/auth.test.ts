/** The npm client etcd3 with authentication: users, roles, and requests as a user. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { sharedCluster } from '../../../harness/shared-cluster.ts';
import { connect, type Etcd3, prefixRange } from './client.ts';

const open: Etcd3[] = [];
const cluster = sharedCluster(
  {},
  {
    stopping: () => {
      for (const client of open) client.close();
    },
  },
);

function clientOf(username?: string, password = 'pass'): Etcd3 {
  const client = connect(cluster().members, username === undefined ? undefined : { username, password });
  open.push(client);
  return client;
}

test('users, roles and permissions', async (context) => {
  const anonymous = clientOf();
  await context.test('can be created and listed', async () => {
    await anonymous.role('rw').create();
    await anonymous.role('rw').grant({ permission: 'Readwrite', range: prefixRange('rw/') });
    await anonymous.user('ann').create('pass');
    await anonymous.user('ann').addRole('rw');
    await anonymous.user('root').create('pass');
    await anonymous.user('root').addRole('root');
    assert.deepEqual(
      (await anonymous.getUsers()).map(({ name }) => name),
      ['ann', 'root'],
    );
    assert.deepEqual(
      (await anonymous.user('ann').roles()).map(({ name }) => name),
      ['rw'],
    );
    assert.deepEqual(
      (await anonymous.role('rw').permissions()).map(({ permission }) => permission),
      ['Readwrite'],
    );
    await anonymous.auth.authEnable();
  });

  await context.test('apply to keys, transactions, leases and watches', async () => {
    const ann = clientOf('ann');
    await ann.put('rw/key').value('1');
    assert.equal(await ann.get('rw/key').string(), '1');
    await assert.rejects(async () => ann.put('other').value('1'), /permission denied/);
    await assert.rejects(async () => ann.getAll().strings(), /permission denied/);
    await assert.rejects(async () => anonymous.get('rw/key').string(), /user name is empty/);
    await assert.rejects(
      async () => clientOf('ann', 'wrong').get('rw/key').string(),
      /authentication failed/,
    );
    const committed = await ann.if('rw/key', 'Value', '==', '1').then(ann.put('rw/key').value('2')).commit();
    assert.equal(committed.succeeded, true);
    await assert.rejects(
      async () => ann.if('rw/key', 'Value', '==', '2').then(ann.get('other')).commit(),
      /permission denied/,
    );
    // A keep-alive that is answered after the revocation starts a timer in the client, which holds the process for 60 s.
    const lease = ann.lease(60, { autoKeepAlive: false });
    await lease.put('rw/leased').value('1');
    await lease.keepaliveOnce();
    await lease.revoke();
    const watcher = await ann.watch().prefix('rw/').create();
    const event = once(watcher, 'put');
    await ann.put('rw/seen').value('1');
    const [{ key }] = (await event) as [{ key: Buffer }];
    assert.equal(key.toString(), 'rw/seen');
    await watcher.cancel();
  });

  await context.test('a client signs in again when its token expires', async () => {
    const ann = clientOf('ann');
    await ann.get('rw/key').string();
    const root = clientOf('root');
    // Setting a password ends the token. It is the same password, so the client can sign in again.
    await root.user('ann').setPassword('pass');
    assert.equal(await onceKnown(() => ann.get('rw/key').string()), '2');
    await root.auth.authDisable();
    assert.equal(await clientOf().get('rw/key').string(), '2');
  });
});

/**
 * Repeats a call that fails because the member has just learned of a change of users or roles. As in etcd, a lagging member accepts
 * an old token and then reports the change as an error. This client does not retry by itself.
 */
async function onceKnown<Result>(ask: () => Promise<Result>): Promise<Result> {
  for (;;)
    try {
      return await ask();
    } catch (error) {
      if (!(error as Error).message.includes('revision of auth store is old')) throw error;
    }
}
