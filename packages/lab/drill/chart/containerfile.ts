/** Reads deploy/containers/Containerfile, for the tests that carry it out without a container runtime. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../harness/paths.ts';

export interface Stage {
  readonly name: string | undefined;
  readonly steps: readonly (readonly [instruction: string, rest: string])[];
}

/** The stage that installs packages into the base image. It needs root, and a system of its own. */
export const SYSTEM_STAGE = 'system';

export function readStages(): Stage[] {
  const lines = readFileSync(join(ROOT, 'deploy/containers/Containerfile'), 'utf8')
    .replace(/^#.*\n/gm, '')
    .replace(/\\\n/g, ' ')
    .split('\n')
    .filter((line) => line.trim() !== '');
  const stages: { name: string | undefined; steps: [string, string][] }[] = [];
  for (const line of lines) {
    const [, instruction, rest] = /^([A-Z]+) +(.*)$/.exec(line)!;
    if (instruction === 'FROM') stages.push({ name: / AS (\w+)$/.exec(rest!)?.[1], steps: [] });
    else stages.at(-1)!.steps.push([instruction!, rest!]);
  }
  return stages;
}

/** What follows each instruction of this kind. */
export function stepsOf({ steps }: Stage, instruction: string): string[] {
  return steps.flatMap(([kind, rest]) => (kind === instruction ? rest : []));
}

export function variablesOf(stage: Stage, instruction: 'ARG' | 'ENV'): Record<string, string> {
  const pairs = stepsOf(stage, instruction).flatMap((rest) => [...rest.matchAll(/(\w+)=(?:"(.*?)"|(\S*))/g)]);
  return Object.fromEntries(pairs.map(([, name, inQuotes, bare]) => [name, inQuotes ?? bare]));
}
