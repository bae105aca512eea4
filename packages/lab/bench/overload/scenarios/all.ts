/** The scenarios of `--overload`, each for a scale at which 1 is its full size. */
import { consul } from './consul.ts';
import { files } from './files.ts';
import { keys } from './keys.ts';
import { queues } from './queues.ts';
import type { Scenario } from './scenario.ts';
import { zookeeper } from './zookeeper.ts';

export const OVERLOADS: Readonly<Record<string, (scale: number) => Scenario>> = {
  keys,
  zookeeper,
  consul,
  queues,
  files,
};
