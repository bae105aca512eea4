/** All targets of the fuzzer, by name. */
import type { FuzzTargets } from './fuzz-target.ts';
import { CONSUL_TARGETS } from './targets/consul.ts';
import { FILE_TARGETS } from './targets/files.ts';
import { KEY_TARGETS } from './targets/keys.ts';
import { NETWORK_TARGETS } from './targets/network.ts';
import { PEER_TARGETS } from './targets/peers.ts';
import { POSTGRES_TARGETS } from './targets/postgres.ts';
import { QUEUE_TARGETS } from './targets/queues.ts';
import { STORAGE_TARGETS } from './targets/storage.ts';
import { ZOOKEEPER_TARGETS } from './targets/zookeeper.ts';

export const TARGETS: FuzzTargets = {
  ...NETWORK_TARGETS,
  ...KEY_TARGETS,
  ...PEER_TARGETS,
  ...STORAGE_TARGETS,
  ...ZOOKEEPER_TARGETS,
  ...CONSUL_TARGETS,
  ...POSTGRES_TARGETS,
  ...QUEUE_TARGETS,
  ...FILE_TARGETS,
};
