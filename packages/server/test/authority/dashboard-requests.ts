/** The table's requests for the dashboard, which shows the data of the other protocols. */

import { callNames } from '../dashboard/call-names.ts';
import { namesInSource, type Surface, withoutRemark } from './authority-table.ts';
import { putConsul } from './consul-requests.ts';
import { seedWork } from './dashboard-work.ts';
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
  const work = await seedWork(member);
  const calls = await callNames(member.host);
  let [name, revision] = ['', 0];
  let undo = {};
  /** Only the keys have something to undo. */
  const undoOf = async (kind: string) => {
    if (kind === 'keys') {
      await member.own('undo writeKeys', {
        path: name,
        writes: [{ name: name + SECRET, modRevision: 0, value: '' }],
      });
      const now = member.host.service.revision;
      return { path: name, at: `${now - 1}`, now, total: 1 };
    }
    const subject = kind === 'files' ? bucket : path;
    const { now } = await member.own<{ now: number }>(
      kind === 'files' ? 'files undoLocate' : 'undo locateTree',
      { bucket, path },
    );
    return { path: subject, at: `${now}`, now, total: 0 };
  };
  return {
    served: () => [...calls, ...namesInSource('services/dashboard/dashboard-front.ts', /name === '(\w+)'/g)],
    state: async () => [member.host.service.revision, await work.state()],
    async prepare(call) {
      ({ name, revision } = await seedKeys(member));
      await work.prepare(call);
      if (call.includes('Undo')) undo = await undoOf(call.split('Undo')[0]!);
    },
    async send(call, sender) {
      if (call === 'backup' || call === 'transfer') {
        const issued = await member.page(
          sender,
          call === 'backup' ? 'backupTicket' : 'downloadTicket',
          work.fields(),
        );
        const ticket = /"ticket":"(.*?)"/.exec(issued.text)?.[1];
        return await sender.tls.http(member.port('dashboard'), `GET /api/v1/${call}?${ticket}`);
      }
      if (call.includes('Undo'))
        return await member.page(sender, withoutRemark(call), { ...undo, digest: '' });
      if (work.calls.test(call)) return await member.page(sender, call, work.fields());
      const { user = '', password = '' } = sender;
      const body = {
        ...{ key: name, value: 'new', modRevision: revision, fromRevision: revision, revision: 0, before: 0 },
        ...{ name: user, password, path, queue: plainQueue, from: '', historyMs: 0, bucket, after: '' },
        prefix: { znodes: `${path}/`, folder: '' }[withoutRemark(call)] ?? name,
        filter: { queues: queue, services: `app${SECRET}` }[call] ?? name,
        snapshot: '',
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
