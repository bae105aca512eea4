/** The kinds of worlds, by the names that `synod sim --world` takes. */

import type { WorldKind } from './run/world-kind.ts';
import { autopilotWorld } from './worlds/autopilot.ts';
import { consulWorld } from './worlds/consul.ts';
import { filesWorld } from './worlds/files.ts';
import { keysWorld } from './worlds/keys.ts';
import { leadersWorld } from './worlds/leaders.ts';
import { locksWorld } from './worlds/locks.ts';
import { networksWorld } from './worlds/networks.ts';
import { observersWorld } from './worlds/observers.ts';
import { operationsWorld } from './worlds/operations.ts';
import { placementWorld } from './worlds/placement.ts';
import { postgresWorld } from './worlds/postgres.ts';
import { queuesWorld } from './worlds/queues.ts';
import { zookeeperWorld } from './worlds/zookeeper.ts';

export const WORLDS = {
  keys: keysWorld,
  locks: locksWorld,
  zookeeper: zookeeperWorld,
  consul: consulWorld,
  queues: queuesWorld,
  files: filesWorld,
  postgres: postgresWorld,
  leaders: leadersWorld,
  networks: networksWorld,
  observers: observersWorld,
  autopilot: autopilotWorld,
  placement: placementWorld,
  operations: operationsWorld,
} as const satisfies Record<string, WorldKind>;

export type WorldName = keyof typeof WORLDS;

export const WORLD_NAMES = Object.keys(WORLDS) as readonly WorldName[];
