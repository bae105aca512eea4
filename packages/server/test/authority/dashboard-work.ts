/** Jobs, topics, schedules and files for the dashboard's calls that show or change them. */
import { until } from '@synod/network/test/until.ts';
import { seedBucket } from './file-requests.ts';
import { type GuardedMember, SECRET } from './guarded-member.ts';
import { seedQueue } from './queue-requests.ts';

const OF_JOBS = /job|Job|Queue$|queueTroubles/;
const OF_FILES = /File$|Folder$|Snapshot$|^trash|^snapshots|loadTicket|^transfer/;

export async function seedWork(member: GuardedMember) {
  const base = `${member.newName()}schedules/${SECRET}/`;
  await member.own('queues CreateTopic', { Name: member.newName() + SECRET });
  for (const [part, value] of Object.entries({
    decided: '2020-01-01T00:00:00.000Z',
    pattern: '* * * * * UTC',
  }))
    await member.page(member.root, 'putKey', { key: base + part, value, modRevision: 0 });
  let fields = {
    base,
    filter: SECRET,
    from: '',
    revision: 0,
    ifExists: 'replace',
    queue: '',
    state: 'waiting',
    id: '',
    bucket: '',
    key: '',
    snapshot: '',
  };
  let state = async (): Promise<unknown> => undefined;
  return {
    calls: new RegExp(`${OF_JOBS.source}|${OF_FILES.source}|chedule|topics`),
    fields: () => fields,
    state: () => state(),
    async prepare(call: string): Promise<void> {
      state = async () => undefined;
      if (OF_JOBS.test(call)) {
        const queue = await seedQueue(member, member.newName() + (call === 'queueTroubles' ? SECRET : ''));
        const ask = <Output>(action: string, more = {}) =>
          member.own<Output>(`queues ${action}`, { QueueUrl: queue, ...more });
        await ask('CreateQueue', { QueueName: `${queue}-dead` });
        const { Messages } = await ask<{ Messages: { MessageId: string; ReceiptHandle: string }[] }>(
          'ReceiveMessage',
        );
        await ask('FailMessage', { ReceiptHandle: Messages[0]!.ReceiptHandle, IsFinal: 'true', Error: 'no' });
        await until(async () => (await ask<{ Jobs: [] }>('ListFailedJobs')).Jobs.length > 0);
        if (call === 'resumeQueue') await ask('RegulateQueue', { IsPaused: 'true' });
        fields = { ...fields, queue, id: Messages[0]!.MessageId };
        if (call === 'jobs') await ask('SendMessage', { MessageBody: SECRET });
        if (/recurring/i.test(call))
          await ask('SetRecurringJob', { Id: fields.id, MessageBody: SECRET, EverySeconds: 86_400 });
        state = async () => [
          await ask('ListFailedJobs'),
          await ask('ListRecurringJobs'),
          (await ask<{ Queues: { IsPaused: boolean }[] }>('DescribeQueues', { QueueNamePrefix: queue }))
            .Queues[0]?.IsPaused,
        ];
      } else if (OF_FILES.test(call)) {
        const bucket = await seedBucket(member, [SECRET, 'folder/file']);
        const ask = (action: string, more = {}) =>
          member.own(`files ${action}`, { bucket, prefix: '', ...more });
        await ask('createSnapshot', { name: `a${SECRET}` });
        await ask('remove', { key: SECRET });
        const key = call.endsWith('Folder') ? 'folder/' : 'file';
        if (call.startsWith('restore')) await ask(key === 'file' ? 'remove' : 'removeFolder', { key });
        fields = { ...fields, bucket, key, snapshot: call === 'takeSnapshot' ? 'new' : `a${SECRET}` };
        state = async () => [
          ((await ask('list', { delimiter: '', limit: 10 })) as { entries: unknown }).entries,
          await ask('snapshots'),
        ];
      }
    },
  };
}
