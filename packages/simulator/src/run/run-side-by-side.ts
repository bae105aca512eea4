/**
 * Runs one seed on two protocols, with the same shape, workload, errands and schedule of faults. The order of decisions differs,
 * because the messages differ. What clients with errands see must be equal.
 */
import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import type { Fault } from '../faults/fault.ts';
import type { Mutant } from '../members/mutant.ts';
import { answersCompared, difference } from '../side-by-side/account.ts';
import { type RunOptions, runSeed, type SeedFailure, type SeedReport } from './run-seed.ts';

export interface SideBySideReport {
  readonly seed: number;
  /** In the order of the protocols. If the first fails, the second does not run. */
  readonly reports: readonly SeedReport[];
  readonly failure: SeedFailure | undefined;
  /** The same on all protocols. */
  readonly schedule: readonly Fault[];
  /** Answers that came on all protocols and were compared. */
  readonly answersCompared: number;
  /** Simulated time of the longest world. */
  readonly simulatedMs: number;
}

/** The rule that is broken if clients can tell the protocols apart. */
export const SAME_TO_CLIENTS = 'same-to-clients';

/**
 * A single protocol runs without errands, since there is nothing to compare. A planted bug goes into the protocol that it is
 * written for, otherwise into the last one; the other protocol then shows the right answers.
 */
export function runSideBySide(
  seed: number,
  protocols: readonly ProtocolUnderTest[],
  options: Omit<RunOptions, 'protocol'>,
): SideBySideReport {
  const reports: SeedReport[] = [];
  for (const side of optionsOfSides(protocols, options)) {
    const report = runSeed(seed, side);
    reports.push(report);
    if (report.failure !== undefined) break;
  }
  return compareSides(seed, reports);
}

/** `reports`: one for each protocol, up to the first that failed. */
export function compareSides(seed: number, reports: readonly SeedReport[]): SideBySideReport {
  const failure = reports.at(-1)?.failure;
  if (failure !== undefined) return reportOf(seed, reports, failure, 0);
  const [first, ...others] = reports;
  let compared = 0;
  for (const other of others) {
    compared += answersCompared(first!, other);
    const message = difference(first!, other);
    if (message !== undefined)
      return reportOf(seed, reports, { rule: SAME_TO_CLIENTS, message, stack: message }, compared);
  }
  return reportOf(seed, reports, undefined, compared);
}

/** The options of each protocol's world. */
export function optionsOfSides(
  protocols: readonly ProtocolUnderTest[],
  options: Omit<RunOptions, 'protocol'>,
): RunOptions[] {
  const planted = protocolOfMutant(options.mutant, protocols);
  return protocols.map((protocol) => ({
    ...options,
    protocol,
    mutant: protocol === planted ? options.mutant : undefined,
    errands: protocols.length > 1,
  }));
}

function reportOf(
  seed: number,
  reports: readonly SeedReport[],
  failure: SeedFailure | undefined,
  compared: number,
): SideBySideReport {
  const simulatedMs = Math.max(...reports.map((report) => report.simulatedMs));
  return { seed, reports, failure, schedule: reports[0]!.schedule, answersCompared: compared, simulatedMs };
}

function protocolOfMutant(
  mutant: Mutant | undefined,
  protocols: readonly ProtocolUnderTest[],
): ProtocolUnderTest | undefined {
  return protocols.find(({ name }) => name === mutant?.protocol) ?? protocols.at(-1);
}
