/** The search of a lesson. It is apart from the lessons, because their list must load without the cores. */
import type { ExplorerSetup } from '@synod/simulator/explorer/model.ts';
import { mutantNamed } from '@synod/simulator/explorer/planted-bugs.ts';
import { scenarioNamed } from '@synod/simulator/explorer/scenarios.ts';
import type { RuleLesson } from './rule-lessons.ts';

export function setupOf({ scenario, cutLinks, mutant }: RuleLesson, isRuleOn: boolean): ExplorerSetup {
  return {
    scenario: { ...scenarioNamed(scenario)!, ...(cutLinks && { cutLinks }) },
    mutant: isRuleOn ? undefined : mutantNamed(mutant),
    seeksLostWrite: true,
  };
}
