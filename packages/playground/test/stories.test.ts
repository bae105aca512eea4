/** The members do what the stories tell. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HandTimeline } from '../src/engine/hand-timeline.ts';
import { Player } from '../src/engine/player.ts';
import { STORIES } from '../src/stories/catalogue.ts';
import { STALE_READ } from '../src/stories/hard-cases.ts';
import { rehearse } from '../src/stories/rehearse.ts';

const FRAME_MS = 1000 / 60;
const WATCHED_MS_MAX = 40_000;

for (const story of STORIES)
  test(`"${story.title}", played frame by frame, rests at each of its outcomes`, () => {
    const { script, marksMs } = rehearse(story);
    const timeline = new HandTimeline(script);
    timeline.moveTo(marksMs[0]!);
    for (const [i, { until, outcome }] of story.steps.entries()) {
      const player = new Player(timeline, marksMs[i + 1]!, story.idleSpeed);
      player.setPlaying(true);
      for (let watchedMs = 0; player.isPlaying; watchedMs += FRAME_MS) {
        assert.ok(watchedMs < WATCHED_MS_MAX, `too long to watch: ${outcome}`);
        player.frame(FRAME_MS);
      }
      for (const cluster of timeline.clusters) assert.ok(until(cluster, marksMs[i]!), outcome);
    }
  });

test('a story fails if the members do not do what it tells', () => {
  const steps = STALE_READ.steps.map((step, i) => (i === 0 ? { ...step, actions: [] } : step));
  assert.throws(() => rehearse({ ...STALE_READ, steps }), /did not reach this outcome: Some answers/);
});
