/** One procedure of the manual, on a cluster under load. */
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';

export interface Drill {
  /** What it needs and was not given. Then it is not among the drills that run by default. */
  readonly lacks?: string | undefined;
  /** The commit that the members run first. Default: the working tree. */
  readonly release?: string;
  /** For each founder its zone, or `witness`. Default: three members without zones. */
  readonly zones?: readonly string[];
  /** The links between members have no delay. Default: those between cities. */
  readonly isOneSite?: true;
  /** Default: 5. */
  readonly machineCount?: number;
  /** Its protocols run one after the other, because a second cluster would leave it too little of the machine. */
  readonly runsAlone?: true;
  /** After each write of a store. Default: 50. */
  readonly pauseMs?: number;
  /** Sets flags before the first start. They may name fixed ports, because such a drill has its own network. */
  configure?(site: Site): void;
  /** Mounts small disks before the first start. */
  mount?(site: Site): void;
  /** Founds a managed cluster, and starts the load. Default: a cluster of `synod start`. */
  init?(site: Site, operator: Operator): Promise<void>;
  /** The runner compares once more afterwards. */
  run(site: Site, operator: Operator): Promise<void>;
}
