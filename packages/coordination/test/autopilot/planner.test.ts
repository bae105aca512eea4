/** Autopilot's decisions. Titles name the public reports on Consul's and Vault's autopilot whose kind of failure they rule out. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AutopilotPlanner, type SeenMember } from '../../src/autopilot/planner.ts';

const DEAD_AFTER_S = 10;

/** `v…` votes and `s…` is a spare. `@a` gives the zone, and further words follow colons. */
function seen(line: string): SeenMember[] {
  return line.split(' ').map((word) => {
    const id = word.slice(0, 2);
    const isSilent = word.includes(':silent');
    return {
      id,
      name: id,
      isSpare: id.startsWith('s'),
      isWitness: word.includes(':witness'),
      zone: /@(\w)/.exec(word)?.[1],
      isSilent,
      isReady: !isSilent && !word.includes(':lags'),
      isVoting: id.startsWith('v') && !word.includes(':new'),
      leadWeight: Number(word.includes(':leads')),
    };
  });
}

/** Gives a function that watches the members for some seconds, and returns the last plan. */
function leader(voters = 3) {
  const planner = new AutopilotPlanner();
  let nowMs = 0;
  return (line: string, seconds = 2 * DEAD_AFTER_S, stepMs = 1_000): string => {
    const plan = Array.from({ length: seconds }, () => {
      nowMs += stepMs;
      return planner.plan(seen(line), { voters, deadAfterMs: DEAD_AFTER_S * 1_000 }, nowMs);
    }).at(-1)!;
    if (plan.kind !== 'step') return plan.kind === 'hold' ? plan.reason : 'rest';
    return `${plan.step.action} ${plan.step.spare} ${plan.step.voter}`.trim();
  };
}

for (const [title, line, plan, voters] of [
  ['the only spare replaces a dead voter', 'v1 v2 v3:silent s1', 'replace s1 v3'],
  ['a dead voter stays while there is no spare (consul#5922)', 'v1 v2 v3 v4 v5:silent', 'noSpare'],
  ['voters beyond the number stay', 'v1 v2 v3 v4 v5 s1', 'rest'],
  ['a spare fills a missing place (vault#11177)', 'v1 v2 s1', 'promote s1'],
  ['a spare that lags gets no vote', 'v1 v2 v3:silent s1:lags', 'spareNotReady'],
  ['nothing happens while over a third are silent', 'v1 v2 v3:silent s1 s2:silent', 'muchSilence'],
  ['a dead spare is removed, so that it blocks no later swap', 'v1 v2 v3 s1 s2:silent', 'drop s2'],
  ['a second swap waits for the first', 'v1 v2 v3 v4:new v5:silent s1', 'changeUnderWay', 5],
  ['a spare that dies during its swap is replaced', 'v1 v2 v3:new:silent s1', 'replace s1 v3'],
  ['a witness replaces no member with data', 'v1 v2 v3:silent s1:witness', 'noSpare'],
  ['only a witness replaces a witness', 'v1 v2 v3:witness:silent s1 s2:witness', 'replace s2 v3'],
  ['no second witness is promoted', 'v1 v2:witness s1:witness', 'rest'],
  ['the spare of the emptiest zone comes first', 'v1@a v2@b v3:silent s1@a s2@c', 'replace s2 v3'],
  ['a majority leaves one zone, and the leader stays', 'v1@a:leads v2@a v3@b s1@b s2@c', 'exchange s2 v2'],
  ['votes do not go back and forth between two zones', 'v1@a v2@a v3@b s1@b s2', 'rest'],
  ['zones wait while a voter lags', 'v1@a v2@a v3@b:lags s1@c', 'rest'],
] as const)
  test(`O10: ${title}`, () => assert.equal(leader(voters)(line), plan));

test('O10: reboots cost no vote, and their silences do not add up (consul#8118)', () => {
  const watch = leader();
  for (const line of ['v1 v2:silent v3 s1', 'v1 v2 v3:silent s1', 'v1 v2:silent v3 s1'])
    assert.equal(watch(line, DEAD_AFTER_S - 1), 'notDeadYet');
});

test('O10: silence counts neither during an outage nor while the leader is paused', () => {
  const watch = leader();
  watch('v1 v2 v3:silent s1:silent s2');
  assert.equal(watch('v1 v2 v3:silent s1 s2', 5), 'notDeadYet');
  assert.equal(watch('v1 v2 v3:silent s1 s2', 1, 3_600_000), 'notDeadYet');
});

test('O10: a spare that has just caught up must stay so for a while', () => {
  const watch = leader();
  watch('v1 v2 v3:silent s1:lags');
  assert.equal(watch('v1 v2 v3:silent s1', 2), 'spareNotReady');
  assert.equal(watch('v1 v2 v3:silent s1', 2), 'replace s1 v3');
});
