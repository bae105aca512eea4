/** How the member and each capability declare flags of `synod start`, and read their values. */

/** `milliseconds` and `seconds` are durations in which a number without a unit means these, as in etcd. */
export type FlagKind =
  | 'string'
  | 'urls'
  | 'list'
  | 'boolean'
  | 'count'
  | 'size'
  | 'duration'
  | 'milliseconds'
  | 'seconds';

/** Who sets a flag in a managed cluster. */
export type FlagScope =
  /** It is a replicated setting. */
  | 'cluster'
  /** It describes one machine or one start. */
  | 'member'
  /** It gives one member its role, an address or a place. Outside a set, it lasts until a start gives another value. */
  | 'remembered'
  /** The member sets it itself, or it would undo the member's security. */
  | 'reserved';

export interface WorkingFlag {
  readonly status: 'works';
  readonly kind: FlagKind;
  readonly default: string;
  readonly scope: FlagScope;
  /** `synod health` shows the values of members that differ, so it must not be a secret. A capability's flags count where it is on. */
  readonly mustMatch?: true | 'unless-witness';
  /** Other values are paths. Members have different working directories, so a setting must be an absolute one. */
  readonly isPathUnless?: RegExp;
  /** Values of a size or duration that its reader takes as they are, in every release. */
  readonly ownForms?: RegExp;
  /** Finds the durations inside a text or list. */
  readonly durationsAt?: RegExp;
  readonly help: string;
  /** The allowed values; undefined: any. */
  readonly choices?: readonly string[];
  /** Values that are planned but not supported yet. */
  readonly laterChoices?: readonly string[];
}

/** By name, without dashes in front. */
export type FlagTable = Readonly<Record<string, WorkingFlag>>;

/** The text of a value, and the flag, variable or key that it came from, for error messages. */
export interface GivenValue {
  readonly text: string;
  readonly origin: string;
  /** The user wrote a name that the flag had in an earlier version of etcd. */
  readonly hasOlderName?: boolean;
  /** Why the text of a variable is probably not what the user meant, and what to do. */
  readonly slip?: string | undefined;
}

export interface FlagReader<Table = FlagTable> {
  /** The given value, or the default. */
  of(name: keyof Table & string): GivenValue;
}

/** Without a default, the flag is empty. */
export function flag(declared: Omit<WorkingFlag, 'status' | 'default'> & { default?: string }): WorkingFlag {
  return { status: 'works', default: '', ...declared };
}
