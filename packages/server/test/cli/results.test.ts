/** Commands that must not say "done" too early, against a cluster whose answers are given. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { debug } from '../../src/cli/client/commands/debug.ts';
import { groupList } from '../../src/cli/client/commands/group.ts';
import { enable } from '../../src/cli/managed/config-commands.ts';
import type { ClientCommand } from '../../src/terminal/commands/client-command.ts';
import { RecordedTerminal } from './client/recorded-terminal.ts';

/** @param answers by action, in their order. The last one is repeated. Resolves to standard error */
async function runWith(
  command: ClientCommand,
  given: { words?: string[]; flags?: object },
  answers: Record<string, object[]>,
): Promise<string> {
  const call = async (_: unknown, { action }: { action?: string }) => {
    const left = answers[action ?? 'memberList']!;
    const answer = left.length > 1 ? left.shift() : left[0];
    return action === undefined ? answer : { output: JSON.stringify(answer), bytes: [] };
  };
  const terminal = new RecordedTerminal('', []);
  const context = {
    words: [],
    ...given,
    client: { call },
    terminal,
    globals: { 'write-out': 'json' },
    say() {},
  };
  assert.equal(await command.run(context as never), 0);
  return terminal.stderr;
}

const LED = { name: '0', hosts: ['m1'], leader: 'm1' };
const verdictWith = (...findings: [severity: string, problem: string][]) => ({
  groups: [LED],
  findings: findings.map(([severity, problem]) => ({ severity, problem, remedy: 'Mend it.' })),
});

test('a change of the cluster waits for what it has left unserved, and names what is new', async () => {
  const standing = { version: 2, conflicts: [] };
  const judge = [
    verdictWith(['degraded', 'm1 is 20 entries behind.']),
    verdictWith(['degraded', 'm2 is 20 entries behind.']),
    { ...verdictWith(['degraded', 'm1 is 7 entries behind.'], ['warning', 'It is new.']), observers: {} },
  ];
  const show = [{ version: 2, members: [{ id: '1', name: 'm1', standing }] }];
  assert.match(
    await runWith(enable, { words: ['queues'] }, { show, judge, enable: [{ version: 2 }] }),
    /^m1 has taken the change.\nWaiting: m2 is 20 .*\nWarning: It is new. Mend it.\nWarning: .*not wait for observers.*\n$/,
  );
});

test('the changing figures of a failure, and a finding that comes back, are no progress', async () => {
  const show = [{ version: 2, members: [{ id: '1', name: 'm1', standing: { version: 2, conflicts: [] } }] }];
  const full = (free: number) => verdictWith(['failure', `The disk has ${free} MiB free.`]);
  const judge = [verdictWith(), full(9), verdictWith(['degraded', 'It is slow.']), full(8), verdictWith()];
  assert.equal(
    await runWith(enable, { words: ['queues'] }, { show, judge, enable: [{ version: 2 }] }),
    'm1 has taken the change.\nWaiting: The disk has 9 MiB free.\nWaiting: It is slow.\n',
  );
});

test('after a standstill, only what the cluster does not serve makes a command fail', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => (nowMs += 30_000));
  const show = [{ version: 2, members: [{ id: '1', name: 'm1', standing: { version: 2, conflicts: [] } }] }];
  const lasting = (severity: string) =>
    runWith(
      enable,
      { words: ['queues'] },
      { show, judge: [verdictWith(), verdictWith([severity, 'It lasts.'])], enable: [{ version: 2 }] },
    );
  assert.match(await lasting('degraded'), /Warning: It lasts. `synod health --wait` goes on/);
  await assert.rejects(lasting('failure'), /makes no progress. It lasts/);
  const list = [{ members: [], groups: [{ name: '0', hosts: ['m1'] }] }];
  await assert.rejects(
    runWith(groupList, { flags: { wait: true } }, { list, judge: [verdictWith()] }),
    /group 0 has no leader/,
  );
});

test('group list --wait waits for the leader of each group in use, and names a member that is down', async () => {
  const members = [{ name: 'm2', isUp: false, role: 'taker' }];
  const unused = { name: 'off', hosts: ['m1'] };
  const list = [{ hosts: ['m1'] }, LED].map((group) => ({
    members,
    groups: [LED, unused, { ...group, name: 'a' }],
  }));
  const findings = [{ severity: 'degraded', problem: 'A blob lacks a copy.' }];
  const judge = [{ groups: [LED, { name: 'a' }], findings }];
  assert.match(
    await runWith(groupList, { flags: { wait: true } }, { list, judge }),
    /^Waiting: group a has no leader.*\nWarning: m2 is down.*\nWarning: A blob lacks a copy.*health --wait.*\n$/,
  );
});

test('debug fails and leaves no file if no member gives a report', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-results-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'report.tar.gz');
  const answers = {
    memberList: [{ members: [{ ID: '1', name: 'm1', clientURLs: [] }] }],
    report: [{ files: {}, notes: ['It gave no report: it is late.'] }],
  };
  await assert.rejects(
    runWith(debug, { words: [path], flags: { profile: 0 } }, answers),
    /no member gave a report.*\nm1: It gave no report: it is late/,
  );
  assert.equal(existsSync(path), false);
});
