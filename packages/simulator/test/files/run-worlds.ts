/** Runs many worlds of the file store: `node run-worlds.ts FIRST LAST`. With a rule behind them, it plants that rule's bug. */
import { FILE_MUTANTS } from '../../src/files/file-mutants.ts';
import { fileWorld } from './seeded-world.ts';

const [first = '1', last = first, rules] = process.argv.slice(2);
const totals: Record<string, number> = {};

for (const rule of rules?.split(',') ?? [undefined]) {
  const mutant = FILE_MUTANTS.find(({ of }) => of === rule);
  for (let seed = Number(first); seed <= Number(last); seed++) {
    const world = fileWorld(seed, mutant);
    const failure = await world.run().catch((error) => error);
    const counts = {
      worlds: 1,
      broken: failure ? 1 : 0,
      writes: world.checker.names.written.size,
      ...world.struck,
    };
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    if (failure === undefined) continue;
    process.exitCode = 1;
    process.stdout.write(
      `seed ${seed} at ${Math.round(world.world.queue.nowMs)} ms: ${failure.rule ? failure.message : failure.stack}\n`,
    );
    if (mutant !== undefined && failure.rule === rule) break;
  }
}
process.stdout.write(`${JSON.stringify(totals)}\n`);
