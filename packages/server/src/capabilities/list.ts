/** The capabilities, one line each. No other file outside their folders names them. */
import type { Capability } from '../host/contract/capability.ts';
import { consul } from './consul/capability.ts';
import { files } from './files/capability.ts';
import { keys } from './keys/capability.ts';
import { postgres } from './postgres/capability.ts';
import { queues } from './queues/capability.ts';
import { zookeeper } from './zookeeper/capability.ts';

export const CAPABILITIES: readonly Capability[] = [keys, zookeeper, consul, queues, files, postgres];
