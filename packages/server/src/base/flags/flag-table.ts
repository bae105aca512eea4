/** How the member and each capability declare flags of `synod start`, and read their values. */

export type FlagKind = 'string' | 'urls' | 'boolean' | 'count' | 'milliseconds' | 'duration' | 'list';

export interface WorkingFlag {
  readonly status: 'works';
  readonly kind: FlagKind;
  readonly default: string;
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

export function works(
  kind: FlagKind,
  defaultText: string,
  help: string,
  values: Pick<WorkingFlag, 'choices' | 'laterChoices'> = {},
): WorkingFlag {
  return { status: 'works', kind, default: defaultText, help, ...values };
}
