/** Observers in `synod health`, `top` and `observer`, and inside an application. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { describe, test } from 'node:test';
import { SimpleTokens } from '@synod/coordination/service/simple-tokens.ts';
import { summaryOf } from '@synod/dashboard/glance/observer-tree.ts';
import { persistently } from '@synod/network/test/until.ts';
import { glanceLines } from '../../src/cli/top/glance-lines.ts';
import { openObserver } from '../../src/embedded/open-member.ts';
import { lackOfParents, observerFindings } from '../../src/services/health/observer-findings.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';
import { parentAndLeaf } from '../member/test-observers.ts';
import { MANY_OBSERVERS, roster } from './many-observers.ts';

function says({ running }: TestMember, line: string, code: number, text: RegExp): Promise<void> {
  return persistently(async () => {
    const ran = await run([
      `--endpoints=127.0.0.1:${running!.clientPorts[0]}`,
      '--dial-timeout=500ms',
      ...line.split(' '),
    ]);
    assert.match(ran.stdout + ran.stderr, text);
    assert.equal(ran.code, code);
  });
}

describe('observers', { concurrency: true }, () => {
  test('a thousand fit on a screen, as warnings, and their names stay text', () => {
    const findings = [...observerFindings(MANY_OBSERVERS)];
    assert.deepEqual(
      findings.map(({ severity }) => severity),
      Array(7).fill('warning'),
    );
    const observers = summaryOf(MANY_OBSERVERS);
    const health = {
      version: 1,
      isOk: true,
      without: [],
      spare: 1,
      groups: [],
      findings,
      observers,
    } as const;
    const lines = glanceLines({ members: [], alarms: [], health }, 120);
    const text = lines.join('\n');
    assert.ok(lines.length < 45 && !text.includes('\x1b[2J'), text);
    assert.match(text, /web-902 and 96 more are absent/);
    assert.match(
      text,
      /1,000 observers: 800 current, 1 unknown, 90 troubled, 9 lagging, 1 leaderless, 99 absent/,
    );
    assert.match(text, /below m3 +450 +351 +10 \+ 290 \+ 150 +89,900/);
  });

  test('many that feed nobody are a warning, until one that does is added', () => {
    const leaves = roster.slice(0, 60);
    assert.match(lackOfParents(leaves, 3)[0]!.problem, /60 observers is nearly full/);
    assert.deepEqual(lackOfParents([...leaves, { ...roster[60]!, peerUrls: ['http://o:2380'] }], 3), []);
  });

  test('one on the second level answers for the cluster, until it is cut off', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1 });
    const { parent, leaf } = await parentAndLeaf(cluster);
    await says(leaf, 'observer list', 0, /^leaf +current +far +parent +2 /m);
    await says(leaf, 'health', 0, /^Healthy[\s\S]*^below m1 +2 +2 +1 \+ 1/m);
    await says(leaf, 'health --without parent', 0, /^Yes.*without parent/);
    await says(leaf, 'health --without nobody', 1, /no member "nobody"/);
    await says(leaf, 'observer remove parent', 1, /Stop it/);

    await cluster.stop(parent);
    await says(leaf, 'health --wait', 0, /warning: The observer parent is absent/);
    await says(leaf, 'observer remove parent', 0, /removed/);
    await says(leaf, 'observer remove parent', 1, /no observer "parent"/);

    await cluster.stop(cluster.members[0]!);
    await Promise.all(
      ['health', 'top --interval=100ms'].map((line) => says(leaf, line, 1, /The observer leaf is cut off/)),
    );
  });

  test('an embedded one needs no port, leaves nothing behind, and reads while it is cut off', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1 });
    const member = cluster.members[0]!;
    const members = member.config.advertisePeerUrls;
    await assert.rejects(openObserver({ token: undefined }), /either `members` or `token`/);
    await assert.rejects(openObserver({ token: 'x' }), /not a token.*--role observer/s);
    await assert.rejects(openObserver({ members: 'x' }), /`members`/);

    let started: Record<string, unknown> = {};
    const first = await openObserver({
      members,
      log(_, message, facts = {}) {
        if (message === 'started') started = facts;
      },
    });
    await first.synod.put('colour', 'green').finally(() => first.close());
    assert.deepEqual([started['listen-client-urls'], started['listen-peer-urls']], [[], []]);
    assert.ok(!existsSync(String(started['data-dir'])));
    await says(member, 'observer list -w json', 0, /"observers":\[\]/);

    for (const line of ['user add root:secret', 'auth enable']) await says(member, line, 0, /./);
    const user = { name: 'root', password: 'secret' };
    const { synod, close } = await openObserver({
      members,
      user,
      timeoutMs: 2_000,
    });
    t.after(() => close());
    await cluster.stop(member);
    await persistently(() => assert.rejects(synod.get('colour'), /no leader/));
    // The client's token expires, so it must sign in again without a leader.
    const find = t.mock.method(SimpleTokens.prototype, 'find', () => undefined);
    assert.equal((await synod.get('colour', { stale: true }))?.value, 'green');
    assert.ok(find.mock.callCount() > 0);
  });
});
