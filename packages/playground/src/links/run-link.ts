/** Reads the link that `npm run explore` prints for a counter-example, and replays it. */
import { type RunFrame, replay } from '@synod/simulator/explorer/counter-example.ts';
import type { ExplorerSetup } from '@synod/simulator/explorer/model.ts';
import { mutantNamed } from '@synod/simulator/explorer/planted-bugs.ts';
import { ImpossibleStep } from '@synod/simulator/explorer/run.ts';
import { scenarioNamed } from '@synod/simulator/explorer/scenarios.ts';
import { LinkProblem, parametersOf, wordOf } from './link-parameters.ts';

const STEPS_MAX = 200;
const REMEDY =
  'A link fits only the code that printed it. Run “npm run explore” and “npm run playground” again in one clone.';

/** @throws LinkProblem */
export function readRunLink(query: string): { setup: ExplorerSetup; frames: RunFrame[] } {
  const parameters = parametersOf(query, ['scenario', 'mutant', 'until', 'steps']);
  const {
    scenario: name = '',
    mutant: bug,
    until = 'broken-rule',
    steps: text = '',
  } = Object.fromEntries(parameters);
  const scenario = scenarioNamed(name);
  if (scenario === undefined) throw new LinkProblem(`There is no scenario “${name}”. ${REMEDY}`);
  const mutant = mutantNamed(bug);
  if (bug !== undefined && mutant?.protocol !== scenario.protocol)
    throw new LinkProblem(`There is no planted bug “${bug}” for ${scenario.protocol}. ${REMEDY}`);
  const steps = text.split('.').filter((step) => step !== '');
  if (steps.length > STEPS_MAX) throw new LinkProblem(`A run has at most ${STEPS_MAX} steps.`);
  const setup = {
    scenario,
    mutant,
    seeksLostWrite: wordOf('until', until, ['broken-rule', 'lost-write']) === 'lost-write',
  };
  try {
    return { setup, frames: replay(setup, steps) };
  } catch (error) {
    throw error instanceof ImpossibleStep ? new LinkProblem(`${error.message} ${REMEDY}`) : error;
  }
}
