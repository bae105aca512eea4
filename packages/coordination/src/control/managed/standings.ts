/** What managed members ask each other, outside the log. */
import type { ClusterSettings } from '../../setup/setup-module.ts';
import type { MemberFacts } from '../../state/values.ts';
import type { ControlPorts } from '../ports.ts';
import { question } from '../questions.ts';
import type { TurnStanding } from './turn-rule.ts';

/** For a question that another member answers from its memory. */
export const STANDING_MS = 3_000;
/** A member may have to download programs before it agrees to new settings. */
export const TRIAL_MS = 300_000;

export const MANAGED = {
  standing: question<object, ManagedStanding>('managed-standing', STANDING_MS),
  /** Fails if the member can tell that it could not start with these settings. */
  trial: question<ClusterSettings, object>('managed-trial', TRIAL_MS),
  /** Fails unless the member can connect to the one with this id. */
  callBack: question<string, ManagedStanding>('managed-call-back', 2 * STANDING_MS),
  /** An observer asks the member above it for `standingsOf`. */
  standings: question<object, StandingMember[]>('managed-standings', 2 * STANDING_MS),
};

export interface ManagedStanding extends TurnStanding {
  /** Of the newest setup that the member has taken up. */
  readonly version: number;
  /** It still runs with earlier settings. */
  readonly isBehind: boolean;
  /** The pin of the authority that signed its certificates. */
  readonly pin: string;
  /** It is of a set, and was asked to stop. */
  readonly isStopping?: boolean;
  /** Why it could not start with the cluster's settings. */
  readonly failure?: string | undefined;
  /** With `failure`: it was not asked about the change, or has restarted since. */
  readonly wasAway?: boolean | undefined;
  /** It takes the change back, or has just done so, because of this failure. */
  readonly takesBack?: { readonly version: number; readonly failure: string } | undefined;
  /** Sentences on its flags that override a setting. */
  readonly conflicts: readonly string[];
  /** The ids of the members that it has a link to. */
  readonly reaches: readonly string[];
}

export interface StandingMember extends MemberFacts {
  /** Undefined: it does not answer. */
  readonly standing?: ManagedStanding | undefined;
}

/** Of all members, this one too. */
export function standingsOf({ cluster, members }: ControlPorts): Promise<StandingMember[]> {
  // A member that does not answer has no standing.
  const ask = (id: string) => members.ask(id, MANAGED.standing, {}).catch(() => undefined);
  return Promise.all(
    cluster.machine.directory.list().map(async (member) => ({ ...member, standing: await ask(member.id) })),
  );
}
