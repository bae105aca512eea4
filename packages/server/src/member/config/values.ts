/** The values of all flags of one configuration. */

import type { GivenValue, WorkingFlag } from '../../base/flags/flag-table.ts';
import { choiceOf } from '../../base/flags/flag-values.ts';
import { withHome } from '../../base/flags/home-path.ts';
import { plainValue } from '../../base/flags/plain-spelling.ts';
import { FLAGS, type FlagName, type KnownFlags, type WorkingFlagName } from './flags.ts';
import type { GivenFlags } from './given-flags.ts';

/** Flags for which an empty value means "none", not the default. */
const MAY_BE_EMPTY: ReadonlySet<WorkingFlagName> = new Set<WorkingFlagName>([
  'name',
  'initial-cluster',
  'initial-cluster-token',
]);

/** The given flags, with defaults for all others. */
export class Values {
  readonly known: KnownFlags;
  private readonly given: GivenFlags;

  constructor(given: GivenFlags, known: KnownFlags = FLAGS) {
    this.known = known;
    this.given = given;
  }

  isGiven(name: FlagName): boolean {
    return this.given.has(name);
  }

  /** An empty value counts as not given. */
  hasText(name: FlagName): boolean {
    return Boolean(this.given.get(name)?.text);
  }

  of(name: WorkingFlagName): GivenValue {
    const given = this.given.get(name);
    if (given !== undefined && (given.text !== '' || MAY_BE_EMPTY.has(name)))
      return plainValue(this.known[name], { ...given, text: withHome(name, given.text) });
    return { text: this.known[name].default, origin: `--${name}` };
  }

  choice<Choice extends string>(name: WorkingFlagName, choices: readonly Choice[]): Choice {
    const flag: WorkingFlag = this.known[name];
    return choiceOf(this.of(name), choices, flag.laterChoices);
  }
}
