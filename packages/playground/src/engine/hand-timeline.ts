/** The run of a script, to which actions can be added. */
import type { HandAction, HandScript, TimedAction } from './action.ts';
import { HandCluster } from './hand-cluster.ts';
import { ACTIONS_MAX } from './limits.ts';
import { SIDES } from './lineups.ts';
import { Timeline } from './timeline.ts';

export class HandTimeline extends Timeline<HandCluster> {
  /** Shared with the clusters. */
  readonly script: HandScript & { actions: readonly TimedAction[] };

  constructor(initial: HandScript) {
    const script = { ...initial };
    super(() => SIDES[script.protocol].map((side) => new HandCluster(side, script)));
    this.script = script;
    this.reachedMs = script.actions.at(-1)?.atMs ?? 0;
  }

  /** Carries the actions out now, and drops those that were to come. @returns false if the script would be too long */
  act(actions: readonly HandAction[]): boolean {
    const past = this.script.actions.filter(({ atMs }) => atMs <= this.nowMs);
    if (past.length + actions.length > ACTIONS_MAX) return false;
    const atMs = Math.ceil(this.nowMs);
    this.script.actions = [...past, ...actions.map((action) => ({ atMs, action }))];
    this.reachedMs = atMs;
    this.moveTo(atMs);
    return true;
  }
}
