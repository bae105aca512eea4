/** Observers that join a managed cluster with a token, as a process and inside an application. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { openObserver } from '../../src/embedded/open-member.ts';
import { SynodProcess } from '../cli/synod-process.ts';
import { ManagedMachine } from './machines.ts';

test('observers join by token, and follow settings and authorities', { timeout: 180_000 }, async (t) => {
  const m1 = await (await ManagedMachine.create(t, 'm1')).start('init', '--with=queues');
  const token = await m1.synod('token create --role observer');
  const o1 = await (await ManagedMachine.create(t, 'o1')).start('join', token, '--zone=east');
  assert.match(o1.process.said, /It is an observer/);
  const twin = await ManagedMachine.create(t, 'o1');
  twin.spawn('join', token);
  await twin.says(/tries again for up to 30 s: the observer o1 still runs/);
  await twin.kill();
  const atObserver = { ...o1.admin, ETCDCTL_ENDPOINTS: `https://${o1.address}:${o1.port}` };
  const voterToken = await o1.synod('token create', atObserver);
  assert.match(
    await (await ManagedMachine.create(t, 'o1')).refusedStart('join', voterToken),
    /observer o1 may still run/,
  );

  const embedded = {
    dataDirectory: join(m1.root, 'embedded'),
    user: { name: 'root', password: m1.admin['SYNOD_PASSWORD']! },
  };
  const first = await openObserver({ ...embedded, token });
  await first.synod.put('colour', 'green').finally(() => first.close());

  await m1.synod('authority rotate');
  await o1.synod('enable zookeeper', atObserver);
  await o1.says(/restarting with the new settings[\s\S]*ready to serve/);
  await persistently(() => m1.synod('authority retire'));
  await o1.kill();
  o1.process = new SynodProcess(t, ['start', `--data-dir=${o1.directory}`]);
  await o1.says(/It is an observer.*zookeeper/);
  assert.match(await m1.synod('observer list'), /^o1 .* east /m);

  // This one was away while its authority was retired.
  const second = await openObserver({ ...embedded, token: await m1.synod('token create --role observer') });
  assert.equal((await second.synod.get('colour').finally(() => second.close()))?.value, 'green');
  assert.equal(second.name, first.name);

  m1.process.child.kill('SIGSTOP');
  await o1.kill();
  o1.process = new SynodProcess(t, ['start', `--data-dir=${o1.directory}`]);
  await o1.says(/It is an observer/);
  assert.equal(
    await o1.synod('get colour --consistency=s --print-value-only', {
      ...o1.admin,
      ETCDCTL_ENDPOINTS: atObserver.ETCDCTL_ENDPOINTS,
    }),
    'green',
  );
});
