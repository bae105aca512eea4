/** Autopilot's settings, and the last checks before the leader takes a step. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { HealthChecks } from '../../src/host/health.ts';
import { Autopilot } from '../../src/managed/autopilot.ts';
import { checkSetting, needsRestart } from '../../src/managed/cluster-settings.ts';

const MEMBERS = ['m1', 'm2', 'm3', 'm4'].map((id) => ({
  id,
  name: id,
  isSpare: id === 'm4',
  isSilent: id === 'm3',
  isReady: id !== 'm3',
  isVoting: id !== 'm4',
}));

/** m1 leads, and watches for ten minutes while m3 is silent. */
async function watch(context: TestContext, { findings = [] as object[], isBack = false, autopilot = '' }) {
  type Completion = { complete(answer: object): void };
  const said: string[] = [];
  let [nowMs, steps] = [0, 0];
  context.mock.method(performance, 'now', () => nowMs);
  const host = {
    service: {
      memberId: 'm1',
      term: 1,
      status: () => ({ leader: 'm1' }),
      members: (_: boolean, { complete }: Completion) => complete({ members: MEMBERS }),
      submitTo(_module: object, _command: object, { complete }: Completion) {
        steps++;
        complete({ kind: 'rolesAssigned', isDone: true });
      },
    },
    health: {
      seeMembers: async () => MEMBERS,
      judge: async (without: string[]) => ({ findings: without.includes('m3') ? findings : [] }),
    },
    reaches: () => isBack,
    checks: new HealthChecks(),
    metrics: { gauge() {}, counters() {} },
    log: { warn: (line: string) => said.push(line) },
  };
  const pilot = new Autopilot(host as never, () => ({ voters: '3', autopilot }));
  for (; nowMs < 600_000 && steps === 0; nowMs += 1_000) await pilot.steer();
  return { said, steps, nowMs };
}

test('O10: a dead voter is replaced after five minutes, also if uploads lack its disk', async (context) => {
  const { said, nowMs } = await watch(context, { findings: [{ severity: 'failure', isLackOfDisks: true }] });
  assert.equal(nowMs, 301_000);
  assert.match(said.join('\n'), /^.*m3 may come back.*\n.*removes m3.* gives its vote to m4$/);
});

test('O10: a dead voter stays while it has the last copy of some data', async (context) => {
  const { said, steps } = await watch(context, {
    findings: [{ severity: 'failure', problem: 'A file has no copy.' }],
  });
  assert.equal(steps, 0);
  assert.match(said.at(-1)!, /--without m3` objects. A file has no copy/);
});

test('O10: a voter stays that returns at the last moment', async (context) => {
  assert.equal((await watch(context, { isBack: true })).steps, 0);
});

test('autopilot does nothing while it is off (consul#3730)', async (context) => {
  assert.equal((await watch(context, { autopilot: 'false' })).steps, 0);
});

test('its settings are checked, and restart no member', () => {
  for (const [name, text] of [
    ['voters', '0'],
    ['voters', '8'],
    ['voters', 'three'],
    ['autopilot', 'maybe'],
    ['autopilot-dead-after', '1s'],
  ] as const) {
    assert.throws(() => checkSetting(name, text), new RegExp(name));
    assert.equal(needsRestart({}, { [name]: text }), false);
  }
});
