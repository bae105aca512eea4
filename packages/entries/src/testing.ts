/** `synod/testing`: simulated clusters for the tests of applications. */
export {
  type CommandRandom,
  type MachineSimulation,
  MachineSimulationError,
  type MachineSimulationReport,
  simulateMachine,
} from '@synod/library/simulation/testing.ts';
export {
  type SimulatedClientOptions,
  SimulatedCluster,
  type SimulationOptions,
  simulateCluster,
} from '@synod/server/testing/simulated-cluster.ts';
