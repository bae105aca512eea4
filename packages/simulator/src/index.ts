/** The exports for the command line, for tests and for other programs. */
export * from './checkers/paxos/paxos-under-test.ts';
// Earlier names, for programs that use them.
export type { SimulatedCoreOptions as CoreOptions } from './checkers/protocol-under-test.ts';
export * from './checkers/protocol-under-test.ts';
export * from './checkers/raft/raft-under-test.ts';
export * from './compare/catalogue.ts';
export type { MeasurementTable as Table } from './compare/measurement-table.ts';
export * from './compare/measurement-table.ts';
export * from './faults/fault.ts';
export type { HistoryVerdict as Verdict } from './linearizability/checker.ts';
export * from './linearizability/checker.ts';
export type { HistoryOperation as Operation } from './linearizability/history.ts';
export * from './linearizability/history.ts';
export * from './members/mutant.ts';
export * from './model/rule-broken.ts';
export * from './model/simulated-module.ts';
export * from './mutants/catalogue.ts';
export * from './run/connectivity.ts';
export * from './run/connectivity-cases.ts';
export * from './run/replay.ts';
export * from './run/run-seed.ts';
export * from './run/run-side-by-side.ts';
export * from './run/shrink.ts';
export * from './run/world.ts';
export * from './side-by-side/account.ts';
export * from './workload/simulated-locks.ts';
export * from './workload/simulated-tree.ts';
export * from './world/world-shape.ts';
