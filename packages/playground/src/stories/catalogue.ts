/** All stories, in the order of reading. */

import { LEADER_DIES, ONE_WRITE, UNFINISHED_WRITE } from './basics.ts';
import { BLACKOUT, FAST_CLOCK, NO_MAJORITY, SPLIT } from './failures.ts';
import { FAR_LEADER, ONE_WAY_LINKS, STALE_LEADER, STALE_READ } from './hard-cases.ts';
import { OBSERVERS } from './observers.ts';

export const CHAPTERS = [
  { title: 'How it works', stories: [ONE_WRITE, LEADER_DIES, UNFINISHED_WRITE, OBSERVERS] },
  { title: 'What it survives', stories: [NO_MAJORITY, SPLIT, BLACKOUT, FAST_CLOCK] },
  { title: 'Where it gets hard', stories: [FAR_LEADER, ONE_WAY_LINKS, STALE_LEADER, STALE_READ] },
];

export const STORIES = CHAPTERS.flatMap(({ stories }) => stories);
