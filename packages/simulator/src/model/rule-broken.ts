/** The error that a checker throws when a rule does not hold. It ends the run. */

import { AssertionFailure } from '@synod/consensus';

export class RuleBroken extends Error {
  override readonly name = 'RuleBroken';
  /** The rule's number, such as "R8" or "C4". */
  readonly rule: string;

  constructor(rule: string, detail: string) {
    super(`${rule}: ${detail}`);
    this.rule = rule;
  }
}

/** Throws RuleBroken unless `holds`. `detail` is called only then. */
export function require(holds: boolean, rule: string, detail: () => string): asserts holds {
  if (!holds) throw new RuleBroken(rule, detail());
}

/** For simulated code that turns errors into answers, as the server does. These errors must end the world instead. */
export function isWorldFailure(error: unknown): boolean {
  return error instanceof RuleBroken || error instanceof AssertionFailure || error instanceof TypeError;
}
