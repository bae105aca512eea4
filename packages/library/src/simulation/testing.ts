/** `synod-consensus/testing`: searches for faults in an application's machine. */
export {
  type CommandRandom,
  type MachineSimulation,
  MachineSimulationError,
  type MachineSimulationReport,
} from './machine-simulation.ts';
export { simulateMachine } from './simulate-machine.ts';
