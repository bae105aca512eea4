/** Runs a story once without showing it, to find when each step reaches its outcome. The page then replays that run. */
import type { HandScript } from '../engine/action.ts';
import { HandTimeline } from '../engine/hand-timeline.ts';
import type { Story, StoryStep } from './story.ts';

export interface Rehearsal {
  readonly script: HandScript;
  /** Step i runs from marksMs[i] to marksMs[i + 1]. */
  readonly marksMs: readonly number[];
}

const FOUNDED_MS = 1_500;
const BEGINNING_MS = 2_000;
const STEP_MS_MAX = 20_000;
const CHECK_EVERY_MS = 5;

/** @throws Error if the members do not do what the story tells */
export function rehearse(story: Story): Rehearsal {
  const timeline = new HandTimeline({ ...story.setup, actions: [] });
  timeline.moveTo(FOUNDED_MS);
  if (!timeline.clusters.every(({ leader }) => leader?.place === 0 && leader.round === 1))
    throw new Error(`m0 is not the first leader in the story ${story.name}: give it another seed.`);
  timeline.act(story.prelude ?? []);
  timeline.moveTo(BEGINNING_MS);
  const marksMs = [timeline.nowMs];
  for (const step of story.steps) {
    runStep(timeline, step);
    marksMs.push(timeline.nowMs);
  }
  return { script: timeline.script, marksMs };
}

function runStep(timeline: HandTimeline, { actions = [], leastMs = 0, until, outcome }: StoryStep): void {
  // The page rests at the mark before the step, where its actions must not show yet.
  const startMs = timeline.nowMs + 1;
  timeline.moveTo(startMs);
  timeline.act(actions);
  for (let passedMs = leastMs; passedMs <= STEP_MS_MAX; passedMs += CHECK_EVERY_MS) {
    timeline.moveTo(startMs + passedMs);
    if (timeline.clusters.every((cluster) => !cluster.isOver && until(cluster, startMs))) return;
  }
  throw new Error(`The members did not reach this outcome: ${outcome}`);
}
