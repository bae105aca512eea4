/** Reads the parameters of a link. Links come from strangers, so every value is checked. */
import { PLAYGROUND_LINK_VERSION } from '@synod/simulator/run/replay.ts';

export class LinkProblem extends Error {
  override readonly name = 'LinkProblem';
}

/** @throws LinkProblem */
export function parametersOf(query: string, names: readonly string[]): URLSearchParams {
  const parameters = new URLSearchParams(query);
  const version = parameters.get('v');
  if (version !== null && version !== String(PLAYGROUND_LINK_VERSION))
    throw new LinkProblem(`The link has the format ${version}. Open it in a newer playground.`);
  for (const name of parameters.keys()) if (name !== 'v') wordOf('A parameter', name, names);
  return parameters;
}

/** @throws LinkProblem */
export function numberOf(
  name: string,
  text: string,
  { min = 0, max = Number.MAX_SAFE_INTEGER } = {},
): number {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new LinkProblem(`${name} must be a whole number from ${min} to ${max}, not “${text}”.`);
}

/** @throws LinkProblem */
export function wordOf<Word extends string>(name: string, text: string, words: readonly Word[]): Word {
  const word = words.find((each) => each === text);
  if (word === undefined)
    throw new LinkProblem(`${name} cannot be “${text}”. Use one of: ${words.join(', ')}.`);
  return word;
}
