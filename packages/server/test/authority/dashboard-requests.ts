/** The table's requests for the dashboard, which shows the data of the other protocols. */

import { callNames } from '../dashboard/call-names.ts';
import { namesInSource, type Surface, withoutRemark } from './authority-table.ts';
import { putConsul } from './consul-requests.ts';
import { seedKeys } from './etcd-requests.ts';
import { seedBucket } from './file-requests.ts';
import { type GuardedMember, SECRET } from './guarded-member.ts';
import { seedQueue } from './queue-requests.ts';
import { ZnodeClient } from './zookeeper-requests.ts';

export async function dashboardSurface(member: GuardedMember): Promise<Surface> {
  const queue = await seedQueue(member, member.newName() + SECRET);
  const bucket = await seedBucket(member, [SECRET], member.newName() + SECRET);
  const plainQueue = await seedQueue(member);
  const path = await (await ZnodeClient.signedIn(member, member.root)).seed(`/${member.newName()}`);
  await putConsul(member, 'agent/service/register', { Name: `app${SECRET}` });
  const calls = await callNames(member.host);
  let [name, revision] = ['', 0];
  return {
    served: () => [...calls, ...namesInSource('dashboard/dashboard-front.ts', /name === '(\w+)'/g)],
    state: () => member.host.service.revision,
    async prepare() {
      ({ name, revision } = await seedKeys(member));
    },
    async send(call, sender) {
      if (call === 'backup') {
        const ticket = /"ticket":"(.*?)"/.exec((await member.page(sender, 'backupTicket', {})).text)?.[1];
        return await sender.tls.http(member.port('dashboard'), `GET /api/v1/backup?${ticket}`);
      }
      const { user = '', password = '' } = sender;
      const body = {
        ...{ key: name, value: 'new', modRevision: revision, fromRevision: revision, revision: 0, before: 0 },
        ...{ name: user, password, path, queue: plainQueue, from: '', historyMs: 0, bucket, after: '' },
        prefix: { znodes: `${path}/`, folder: '' }[withoutRemark(call)] ?? name,
        filter: { queues: queue, services: `app${SECRET}` }[call] ?? name,
        digest: call.includes('digest') ? `${user}:${password}` : '',
      };
      return await member.page(
        sender,
        withoutRemark(call),
        body,
        call === 'watch' ? new RegExp(SECRET) : undefined,
      );
    },
  };
}
