/** `synod sim`: reads the options, then runs seeds, hunts planted bugs or measures both protocols. */
import { EXIT_INTERRUPTED, EXIT_USAGE } from '../../terminal/process/exit-codes.ts';
import { stopAsked } from '../../terminal/process/stop-asked.ts';
import { simConnectivity } from './connectivity.ts';
import { huntMutants } from './hunt-mutants.ts';
import { measureTables } from './measure-tables.ts';
import { readSimOptions, SimOptionProblem, type SimOptions, type SimPlan } from './options.ts';
import { runSeeds } from './run-seeds.ts';
import type { Interruption } from './run-tasks.ts';

/** @returns the exit code */
export async function sim(options: SimOptions): Promise<number> {
  if (options.connectivity === true) return simConnectivity(options);
  let plan: SimPlan;
  try {
    plan = readSimOptions(options);
  } catch (error) {
    if (!(error instanceof SimOptionProblem)) throw error;
    process.stderr.write(`synod sim: ${error.message}\nSee 'synod sim --help'.\n`);
    return EXIT_USAGE;
  }
  const interruption = listenForInterruption();
  exitWithReader();
  if (plan.tables.length > 0) return measureTables(plan, options, interruption);
  return plan.allMutants ? huntMutants(plan, options, interruption) : runSeeds(plan, options, interruption);
}

function listenForInterruption(): Interruption {
  let by: string | undefined;
  const asked = stopAsked({
    onFirst: (why) => {
      by = why;
    },
    onSecond: () => process.exit(EXIT_INTERRUPTED),
  });
  return {
    get by() {
      return by;
    },
    asked,
  };
}

/** Ends the process when the reader of its output is gone, such as `head`. */
function exitWithReader(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(EXIT_INTERRUPTED);
    throw error;
  });
}
