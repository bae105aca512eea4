/** `synod sim --compare`: measures both protocols and prints the figures as Markdown tables or as JSON. */
import { type MeasurementTable, tableAsText } from '@synod/simulator';
import { EXIT_INTERRUPTED, EXIT_OK } from '../../terminal/process/exit-codes.ts';

import type { SimOptions, SimPlan } from './options.ts';
import { type Interruption, runTasks } from './run-tasks.ts';
import type { SimTask } from './tasks.ts';

/** @returns the exit code */
export async function measureTables(
  plan: SimPlan,
  options: SimOptions,
  interruption: Interruption,
): Promise<number> {
  await runTasks(tasks(plan, interruption), plan, options, interruption, (answer) => {
    if (answer.kind === 'table') print(answer.table, plan.json);
  });
  return interruption.by === undefined ? EXIT_OK : EXIT_INTERRUPTED;
}

function* tasks({ tables }: SimPlan, interruption: Interruption): Generator<SimTask, void> {
  for (const name of tables) {
    if (interruption.by !== undefined) return;
    yield { kind: 'table', name };
  }
}

function print(table: MeasurementTable, isJson: boolean): void {
  if (isJson) process.stdout.write(`${JSON.stringify(table)}\n`);
  else process.stdout.write(`${table.name}: ${table.title}\n\n${tableAsText(table)}\n`);
}
