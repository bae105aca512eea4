/** The answer of `synod group list`, as `-w json` prints it. Members are given by name. */
import { listText } from '../text/quantities.ts';

export interface GroupList {
  /** Group 0 comes first. */
  readonly groups: readonly ListedGroup[];
  readonly members: readonly ListedHost[];
  /** What the planner does next or waits for. Undefined: everything is where it should be. */
  readonly next?: string | undefined;
}

export interface ListedGroup {
  readonly name: string;
  /** How many it should have. Undefined: it is always on every member. */
  readonly copies?: number | undefined;
  /** Empty: it waits to be founded. */
  readonly hosts: readonly string[];
  readonly leader?: string | undefined;
  /** Of its last move. */
  readonly reason?: string | undefined;
  readonly move?: ListedMove | undefined;
}

export interface ListedMove {
  readonly stage: 'copying' | 'vacating' | 'switching';
  /** All its hosts afterwards. */
  readonly to: readonly string[];
  /** Those that give up their copy. */
  readonly from: readonly string[];
  readonly awaited: readonly string[];
}

export interface ListedHost {
  readonly id: string;
  readonly name: string;
  readonly zone?: string | undefined;
  readonly isUp: boolean;
  /** Only a `taker` gets copies. `other`: a learner, or a member that has never started. */
  readonly role: 'taker' | 'drained' | 'removed' | 'other';
  /** Both count only groups that can move. */
  readonly copies: number;
  readonly leads: number;
  /** What a drained member has yet to hand over in the other groups, as phrases that follow its name. */
  readonly remains?: readonly string[] | undefined;
}

export function groupStateText({ hosts, move, reason = '' }: ListedGroup): string {
  if (move === undefined)
    return hosts.length === 0 ? 'waits to be founded' : reason && `last move: ${reason}`;
  const awaited = move.awaited.length === 0 ? '' : ` at ${listText(move.awaited)}`;
  return `moves to ${listText(move.to)} (${move.stage}${awaited}): ${reason}`;
}
