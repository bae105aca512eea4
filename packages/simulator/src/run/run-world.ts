/** Runs one seed of a named world. */

import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { WORLDS, type WorldName } from '../worlds.ts';
import {
  describeFailure,
  type RunOptions,
  reportOfWorld,
  type SeedFailure,
  type SeedReport,
} from './run-seed.ts';
import { compareSides, optionsOfSides, type SideBySideReport } from './run-side-by-side.ts';
import type { Settle, Tally } from './world-kind.ts';

export interface NamedWorld {
  readonly name: WorldName;
  readonly settle: Settle;
}

export interface WorldReport extends SeedReport {
  readonly world: WorldName;
  readonly tally: Tally;
}

/** Of `options.faults`, only those strike that the world can judge. */
export async function runWorld(
  { name, settle }: NamedWorld,
  seed: number,
  options: RunOptions,
): Promise<WorldReport> {
  const kind = WORLDS[name];
  const faults = kind.faults.filter((fault) => options.faults?.includes(fault) ?? true);
  const scenario = kind.open({ ...options, seed, faults }, settle);
  let failure: SeedFailure | undefined;
  try {
    await scenario.run();
  } catch (error) {
    failure = describeFailure(error);
  }
  const report = reportOfWorld(scenario.world, { seed, protocol: options.protocol.name, failure });
  const tally = scenario.tally();
  return {
    ...report,
    world: name,
    tally,
    operations: report.operations + tally.operations,
    watchEvents: report.watchEvents + (tally['watchEvents'] ?? 0),
  };
}

/** As `runSideBySide`. Only the world of keys has clients whose answers are compared. */
export async function runWorldSideBySide(
  world: NamedWorld,
  seed: number,
  protocols: readonly ProtocolUnderTest[],
  options: Omit<RunOptions, 'protocol'>,
): Promise<SideBySideReport> {
  const reports: SeedReport[] = [];
  for (const side of optionsOfSides(protocols, options)) {
    const report = await runWorld(world, seed, side);
    reports.push(report);
    if (report.failure !== undefined) break;
  }
  return compareSides(seed, reports);
}
