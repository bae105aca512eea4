/** The settings of one run, which has one cluster. */
import type { ProtocolName } from '@synod/consensus';

export interface Plan {
  readonly consensus: ProtocolName;
  readonly seed: number;
  /** No fault begins later than this. */
  readonly seconds: number;
  /** Names separated by commas, `swarm` or `none`. */
  readonly faults: string;
  /** Operations a second. */
  readonly rate: number;
  /** Members at the start, from 3 to 5. */
  readonly members: number;
  /** Members also serve queues, files and PostgreSQL, and those have clients. */
  readonly everything: boolean;
  /** Instead of the faults: a managed cluster with two spares loses two voters for good. */
  readonly autopilot?: boolean;
  /** Two observers, one below the other, also have clients and faults. */
  readonly observers?: boolean;
  /** TLS for clients and peers, and authentication. */
  readonly secure: boolean;
  /** Further arguments for each member's Node, and further flags for `synod start`. */
  readonly nodeArguments: readonly string[];
  readonly memberFlags: readonly string[];
  /** The run fails if anything that must happen takes longer than this. */
  readonly patienceSeconds: number;
  /** Keeps the run's directory even if the run passes. */
  readonly keep: boolean;
  /** The value of `--plant`, for the report. */
  readonly plant?: string;
}

export const PLAN_DEFAULTS: Omit<Plan, 'consensus' | 'seed' | 'seconds'> = {
  faults: 'swarm',
  rate: 300,
  members: 3,
  everything: false,
  secure: false,
  nodeArguments: [],
  memberFlags: [],
  patienceSeconds: 120,
  keep: false,
};
