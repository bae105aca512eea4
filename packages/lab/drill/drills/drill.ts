/** One procedure of the manual, on a cluster of three under load. */
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';

export interface Drill {
  /** The commit that the members run first. Default: the working tree. */
  readonly release?: string;
  /** Mounts small disks before the first start. */
  mount?(site: Site): void;
  /** The runner compares once more afterwards. */
  run(site: Site, operator: Operator): Promise<void>;
}
