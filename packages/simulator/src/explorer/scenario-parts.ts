/** The starts and limits that scenarios are built from. */
import type { ExplorerScenario, Places, ScriptedStart } from './model.ts';

export type ScenarioTable = Readonly<Record<string, Omit<ExplorerScenario, 'name' | 'protocol'>>>;

export const led = (all: Places = '012'): ScriptedStart => ({
  says: 'm0 leads, and all members follow it.',
  script: `0-campaign ${all}-settle ${all}-lose`,
});
export const after = (start: ScriptedStart, script: string, says: string): ScriptedStart => ({
  says,
  script: `${start.script} ${script}`,
});

export const LED = led();
export const LAGGING = after(
  LED,
  '0-propose 01-settle 012-lose',
  'm0 leads, and has committed a1 with m1. m2 has missed it.',
);
export const DEPOSED = after(
  LED,
  '0-propose 012-lose 1-campaign 12-settle 12-lose',
  'm0 took a1 and was cut off, so only m0 has a1. m1 and m2 have elected m1. m0 believes that it still leads.',
);
export const CONFLICTING = after(
  DEPOSED,
  '1-propose 12-settle 012-lose',
  'Only the old leader m0 has a1. m1 has taken over, and has committed b1 with m2.',
);
export const TRIMMED = after(
  LAGGING,
  '0-trim 1-trim',
  'm0 leads. m2 has missed a1, which the others have only in snapshots.',
);

export const WITH_LEARNER = {
  members: 4,
  voters: '012',
  start: after(
    led('0123'),
    '0-propose 03-settle 1-campaign 12-settle 1-propose 12-settle 0123-lose',
    'Only the old leader m0 and the learner m3 have a1. m1 has taken over, and has committed b1 with m2.',
  ),
};

/** Raft with pre-vote: the candidate wins with these votes. Nothing else is delivered. */
export function elected(candidate: number, voters: Places): string {
  const round = (kind: string) =>
    [...voters].map((voter) => `${candidate}-${kind}Request-${voter} ${voter}-${kind}Response-${candidate}`);
  return [`${candidate}-campaign`, ...round('preVote'), ...round('vote')].join(' ');
}

/** One entry a message. */
export const SMALL_MESSAGES = { appendBytesMax: 1, messageBytesMax: 1 };
/** Duplicates of a follower's request would fill a longer queue. */
export const ONE_WAITING_READ = { readsWaitingMax: 1 };
/** A healing takes as long as a few dozen states. */
export const TOO_LARGE_TO_HEAL = { heals: [] };
