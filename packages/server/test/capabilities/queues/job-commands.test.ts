/** The commands for the rules, lists, limits and events of jobs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { connect } from '@synod/sdk';
import { ACTIONS } from '../../../src/capabilities/queues/actions/action-list.ts';
import { runClientCommand } from '../../../src/cli/run-client-command.ts';
import { RecordedTerminal } from '../../cli/client/recorded-terminal.ts';
import { TestCluster } from '../../member/test-cluster.ts';
import { ANY_PORT, queueMember } from './queue-member.ts';

async function follow(endpoints: string, ...more: string[]) {
  const terminal = new RecordedTerminal();
  const ended = runClientCommand(
    [`--endpoints=${endpoints}`, 'queue', 'events', 'work', ...more],
    {},
    terminal,
  );
  await until(() => terminal.progressTexts.length > 0);
  return { terminal, ended };
}

test('a job is sent with rules, replaced, listed and limited, and a duplicate is told', async (context) => {
  const { synod, endpoint } = await queueMember(context);
  const said = async (line: string): Promise<string> => (await synod(`queue ${line}`)).stdout;
  for (const name of ['work', 'work-dead']) await said(`create ${name}`);
  assert.deepEqual(await synod('queue send work old --id a'), { code: 0, stdout: 'a\n', stderr: '' });
  assert.match((await synod('queue send work again --id a')).stderr, /duplicate/);
  assert.match(
    await said('send work again --id a -w json'),
    /^\{"MessageId":"[^"]+","IsDuplicate":true\}\n$/,
  );
  await said('send work \u202enew --id a --replace --attempts 3 --backoff 10,5m --job-timeout 1h');
  assert.match(
    await said('job work a'),
    /\nAttempts allowed: 3\nBackoff: 10s,300s\nTimeout: 3600s\nBody: {2}new\n$/,
  );
  await using app = await connect(endpoint);
  await app.queue('work').sendMany(Array.from({ length: 150 }, (_, data) => ({ data })));
  await said('receive work');
  assert.match(await said('show-jobs work --state running'), /^ID.*\na +1 +\S+Z +new\n$/);
  assert.equal(JSON.parse(await said('show-jobs work --state waiting --limit 120 -w json')).Jobs.length, 120);
  await said('limit work 100');
  await said('limit work 2 --running');
  assert.match(await said('list work'), /at most 100 in 1s, at most 2 running\n/);
  await said('limit work 0 --running');
  assert.match(await said('list work'), /at most 100 in 1s\n/);
  for (const line of [
    'show-jobs work',
    'send work 1 --replace',
    'limit work 1 --running --per 1m',
    'set-recurring work a 1',
  ])
    assert.equal((await synod(`queue ${line}`)).code, 128, line);
});

test('recurring jobs are set, listed and removed', async (context) => {
  const { synod } = await queueMember(context);
  await synod('queue create work');
  await synod('queue set-recurring work a --every 1h', 'first');
  await synod('queue set-recurring work b second --pattern=0\t3\t1\t1\t* --time-zone Asia/Tokyo');
  assert.match(
    (await synod('queue show-recurring work')).stdout,
    /\na +every 3600s +\S+Z +first\nb +0 3 1 1 \* Asia\/Tokyo +\d+-12-31T18:00:00.000Z +second\n$/,
  );
  assert.equal((await synod('queue unset-recurring work a')).code, 0);
  assert.match((await synod('queue unset-recurring work a')).stderr, /no recurring job a/);
});

test('before an upgrade is finished, --id still sends, and a new option fails', async (context) => {
  const { synod, host } = await queueMember(context);
  await synod('queue create work');
  context.mock.method(host, 'clusterVersion', () => 13);
  assert.deepEqual(await synod('queue send work 1 --id a'), { code: 0, stdout: 'a\n', stderr: '' });
  assert.match((await synod('queue send work 1 --id b --backoff 1')).stderr, /needs cluster version 14/);
  const earlier = new Map(ACTIONS).set('RegulateQueue', async () => ({}));
  earlier.delete('SendJobs');
  context.mock.method(ACTIONS, 'get', (name: string) => earlier.get(name));
  assert.deepEqual(await synod('queue send work 1 --id c'), { code: 0, stdout: 'c\n', stderr: '' });
  assert.match((await synod('queue limit work 1 --running')).stderr, /upgrade all members/);
});

test('events are followed through the loss of the leader and of the majority, until Ctrl-C', async (context) => {
  const cluster = await TestCluster.started(context, { sqs: ANY_PORT, keepsPorts: true });
  const { leader, followers } = await cluster.roles(cluster.members[0]!);
  const endpoints = [leader, ...followers].map(({ running }) => `127.0.0.1:${running!.clientPorts[0]}`);
  await using app = await connect(endpoints.slice(1));
  const queue = app.queue('work', { withKeys: true });
  await queue.work(() => 'fine');
  const { terminal, ended } = await follow(endpoints.join(), '--command-timeout=1s');
  context.after(() => terminal.interrupt());
  await queue.send(1, { id: 'a' });
  await until(() => terminal.stdout !== '');
  await cluster.stop(leader);
  await queue.send(1, { id: 'b' });
  await until(() => terminal.stdout.includes('done b'));
  await Promise.all(followers.map((member) => cluster.stop(member)));
  await until(() => terminal.stderr.includes('trying again'));
  await cluster.startAll();
  await queue.send(1, { id: 'c' });
  await until(() => terminal.stdout.includes('done c'));
  terminal.interrupt();
  assert.equal(await ended, 130);
  assert.equal(terminal.stdout, ['a', 'b', 'c'].map((id) => `done ${id} attempt 1: "fine"\n`).join(''));
});

test('a follower tells of missed events, and ends with its queue', async (context) => {
  const { synod, endpoint } = await queueMember(context);
  await synod('queue create work');
  // The first poll gets the token of a log that the queue does not have.
  const answer = ACTIONS.get('GetJobEvents')!;
  context.mock
    .method(ACTIONS, 'get')
    .mock.mockImplementationOnce(() => async (call) => ({ ...(await answer(call)), NextToken: '1-0-0' }));
  const { terminal, ended } = await follow(endpoint, '-w', 'json');
  context.after(() => terminal.interrupt());
  await until(() => terminal.stdout === '{"Kind":"missed"}\n');
  await synod('queue delete work');
  assert.equal(await ended, 1);
});
