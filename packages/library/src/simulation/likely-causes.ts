/** Guesses why two machines differ, from what each has been through. */

/** One machine at one moment. */
export interface MachinePast {
  readonly member: string;
  /** The place of its factory in the list. */
  readonly release: number;
  readonly version: number;
  /** The function that last gave it a state with commands in it. */
  readonly filledBy: 'load' | 'restore' | 'open' | undefined;
  /** The `machineVersion` that wrote that state. */
  readonly writer: number;
  /** Its latest use of the clock or of random numbers, such as "`apply` calls Date.now()". */
  readonly impurity: string | undefined;
  /** Whether it has applied several commands in one call. */
  readonly hasBatched: boolean;
}

export const CAUSES = {
  load: '`save` leaves out a part of the state, or `load` does not replace all of it.',
  restore:
    'The stream of `snapshot` shows changes made after its first piece, or leaves out a part of the state. Or `restore` does not replace all of it.',
  open: '`commit` does not store its index atomically with all changes, `close` keeps changes that are not committed, or `open` does not read everything back.',
  commit:
    '`commit` changes an answer or `stateDigest`. Members commit at different times, so both must see changes that are not committed, and leave out the stored index.',
  read: '`read` changes the state. It runs at one member only.',
  shared:
    'The factory shares state between members. Create all state inside the factory, and keep files in the directory that `open` gets.',
  batches: 'What `applyBatch` does depends on where a batch ends. Members get different batches.',
  releases:
    'The releases treat a command differently. Raise `machineVersion`, and return it from `versionNeeded` for a new command. Let a changed command depend on `context.version`.',
  outside:
    'The machine uses something beside its commands: a variable that members share, node:crypto, a file or the environment.',
} as const;

export function likelyCauses(one: MachinePast, other: MachinePast = one): string[] {
  const both = [one, other];
  const causes = [
    ...both.map(impurityOf),
    ...both.map((past) => past.writer > past.version && formOf(past)),
    one.release !== other.release && CAUSES.releases,
    ...both.map(({ filledBy }) => filledBy && CAUSES[filledBy]),
    ...both.map(formOf),
    one.release > 0 && CAUSES.releases,
    both.some(({ hasBatched }) => hasBatched) && CAUSES.batches,
    both.every(({ impurity }) => impurity === undefined) && CAUSES.outside,
  ];
  return [...new Set(causes.filter((cause) => typeof cause === 'string'))];
}

/** Undefined unless the machine got its state from another release. */
export function formOf({ member, version, writer }: MachinePast): string | undefined {
  if (writer === version) return undefined;
  const remedy =
    writer > version
      ? 'Keep the old form until `context.version` has risen.'
      : 'A release must read the forms of earlier ones.';
  return `${member} has version ${version}, and cannot read the state that version ${writer} wrote. ${remedy}`;
}

export function impurityOf({ impurity }: MachinePast): string | undefined {
  return (
    impurity &&
    `${impurity}, which differs between members. Use a command's \`context.time\` and \`context.random()\`.`
  );
}
