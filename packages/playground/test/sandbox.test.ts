/** Runs made by hand: they keep the rules, and links and rewinding reproduce them exactly. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import type { HandAction } from '../src/engine/action.ts';
import { HandTimeline } from '../src/engine/hand-timeline.ts';
import { ACTIONS_MAX } from '../src/engine/limits.ts';
import { readSandboxLink, sandboxFragment } from '../src/links/sandbox-link.ts';

const TEXTS = ['x', 'a.b', '_d_u.', '50% & more=#?+', 'ключ 🔑', '<img onerror=alert(1)>'];
const RUNS = 6;

function drawAction(random: SeededRandom, members: number): HandAction {
  const place = random.below(members);
  const key = random.pick(TEXTS);
  return random.pick<HandAction>([
    { kind: random.pick(['kill', 'start', 'pause', 'resume', 'isolate', 'far', 'lead'] as const), place },
    { kind: random.pick(['cut', 'slow', 'mend'] as const), from: place, to: random.below(members) },
    { kind: 'clock', place, percent: random.pick([10, 100, 2_000]) },
    { kind: random.pick(['blackout', 'heal', 'heal', 'heal'] as const) },
    { kind: 'put', place, key, value: random.pick(TEXTS) },
    { kind: random.pick(['get', 'peek'] as const), place, key },
  ]);
}

function open(query: string): HandTimeline {
  const { script, atMs } = readSandboxLink(query);
  const timeline = new HandTimeline(script);
  timeline.moveTo(atMs);
  return timeline;
}

const recordOf = ({ clusters }: HandTimeline) =>
  clusters.map(({ world, client }) => [world.trace.digest(), client.requests]);

test('random actions, steps and rewinds break no rule, and their link gives the same run', () => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const random = new SeededRandom(seed, 'user');
    const members = 3 + (seed % 5);
    const timeline = open(`protocol=both&members=${members}&seed=${seed}`);
    for (let i = 0; i < 60; i++) {
      timeline.act([drawAction(random, members)]);
      if (random.chance(0.2)) timeline.step(Number.POSITIVE_INFINITY);
      else if (random.chance(0.03)) timeline.moveTo(timeline.nowMs * 0.8);
      else if (random.chance(0.8)) timeline.moveTo(timeline.nowMs + random.skewed(0, 600));
    }
    timeline.act([{ kind: 'heal' }]);
    timeline.moveTo(timeline.nowMs + 8_000);
    for (const { failure, leader, client } of timeline.clusters) {
      assert.equal(failure, undefined, `seed ${seed}: ${failure?.stack}`);
      assert.ok(leader, `seed ${seed}`);
      const wrong = client.requests.filter(
        ({ status, action }) => status === 'waiting' || (status === 'stale' && action.kind === 'get'),
      );
      assert.deepEqual(wrong, [], `seed ${seed}`);
    }
    const [, query] = sandboxFragment({ script: timeline.script, atMs: timeline.nowMs }).split('?');
    assert.deepEqual(recordOf(open(query!)), recordOf(timeline), `seed ${seed}`);
  }
});

test('a link of version 1 opens, and a local read of a member that is cut off is marked as stale', () => {
  const { clusters } = open(
    'v=1&do=1000.isolate.2&do=1000.put.0.a_db.é&do=1500.peek.2.a_db&do=1500.get.1.a_db&at=2000',
  );
  const answers = clusters[0]!.client.requests.map(({ status, answer }) => `${status}: ${answer}`);
  assert.deepEqual(answers, ['done: OK', 'stale: no such key', 'done: a.b=é']);
});

test('a run takes no more actions than a link can hold', () => {
  const timeline = open('do=0.mend.0.1&'.repeat(ACTIONS_MAX));
  assert.equal(timeline.act([{ kind: 'heal' }]), false);
});

test('a wrong link is refused with its cause', () => {
  const causes: readonly [string, RegExp][] = [
    ['v=2', /newer playground/],
    ['member=3', /Use one of: protocol, members/],
    ['members=8', /from 3 to 7/],
    ['seed=1e3', /whole number/],
    ['at=999999999', /to 600000/],
    ['do=5.kill.5', /member must be .* to 4/],
    ['do=5.constructor', /An action cannot be/],
    ['do=5.put.0.x', /time\.put\.place\.key\.value/],
    ['do=5.clock.0.0', /from 10/],
    ['do=5.get.0.', /at least one character/],
    [`do=5.get.0.${'k'.repeat(65)}`, /at most 64/],
    ['do=0.heal&'.repeat(ACTIONS_MAX + 1), /at most 500/],
  ];
  for (const [query, cause] of causes) assert.throws(() => readSandboxLink(query), cause);
});
