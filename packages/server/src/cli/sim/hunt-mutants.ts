/** `synod sim --mutants`: for each planted bug, the first seed that finds it and the time that took. */
import { WORLD_NAMES, WORLDS } from '@synod/simulator';
import { EXIT_FAILED, EXIT_INTERRUPTED, EXIT_OK } from '../../terminal/process/exit-codes.ts';

import type { SimOptions, SimPlan } from './options.ts';
import { type Interruption, runTasks } from './run-tasks.ts';
import type { Hunt, SimTask } from './tasks.ts';

/** @returns the exit code */
export async function huntMutants(
  plan: SimPlan,
  options: SimOptions,
  interruption: Interruption,
): Promise<number> {
  let missed = 0;
  await runTasks(hunts(plan, interruption), plan, options, interruption, (answer) => {
    if (answer.kind !== 'hunt') return;
    const { hunt } = answer;
    // An interrupted hunt without a result proves nothing.
    if (hunt.found === undefined && interruption.by !== undefined) return;
    if (hunt.found === undefined) missed++;
    process.stdout.write(plan.json ? `${JSON.stringify(hunt)}\n` : huntLine(hunt));
  });
  if (interruption.by !== undefined) process.stderr.write(`stopped before the end by ${interruption.by}\n`);
  if (missed > 0) return EXIT_FAILED;
  return interruption.by === undefined ? EXIT_OK : EXIT_INTERRUPTED;
}

function* hunts(
  { protocols, worlds = WORLD_NAMES }: SimPlan,
  interruption: Interruption,
): Generator<SimTask, void> {
  const mutants = worlds.flatMap((world) => WORLDS[world].mutants);
  for (const { name: protocol } of protocols)
    for (const mutant of mutants) {
      if (interruption.by !== undefined) return;
      if (mutant.protocol === undefined || mutant.protocol === protocol)
        yield { kind: 'hunt', mutant: mutant.name, protocol };
    }
}

function huntLine({ mutant, world, protocol, of, what, found, simulatedSeconds, realSeconds }: Hunt): string {
  const outcome = found === undefined ? 'NOT FOUND' : `seed ${found.seed} breaks ${found.rule}`;
  return `${protocol.padEnd(5)} ${mutant.padEnd(34)} ${outcome.padEnd(28)} ${String(simulatedSeconds).padStart(7)} s simulated, ${realSeconds.toFixed(2).padStart(6)} s real   ${of}: ${what} (${world})\n`;
}
