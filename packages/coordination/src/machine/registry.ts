/** The list of modules that make up the replicated state. Add a new module here and nowhere else. */

import { assert, MalformedBytes } from '@synod/consensus';
import { accessKeysModule } from '../access-keys/access-keys-module.ts';
import { alarmsModule } from '../alarms/alarms-module.ts';
import { authModule } from '../auth/auth-module.ts';
import { autopilotModule } from '../autopilot/autopilot-module.ts';
import { TABLE, type Table } from '../backend/backend.ts';
import { batchesModule } from '../batches/batches-module.ts';
import { catalogueModule } from '../catalogue/catalogue-module.ts';
import { groupsModule } from '../groups/groups-module.ts';
import { placementsModule } from '../groups/placements-module.ts';
import { importsModule } from '../imports/imports-module.ts';
import { keyspaceModule } from '../keyspace/keyspace-module.ts';
import { leasesModule } from '../leases/leases-module.ts';
import { membersModule } from '../members/members-module.ts';
import { namespacesModule } from '../namespaces/namespaces-module.ts';
import { observersModule } from '../observers/observers-module.ts';
import { queueDirectoryModule } from '../queues/queue-directory.ts';
import { queuesModule } from '../queues/queues-module.ts';
import { sessionsModule } from '../sessions/sessions-module.ts';
import { setupModule } from '../setup/setup-module.ts';
import type { StateCommand, StateModule, StateTable } from '../state/state-module.ts';
import { topicDirectoryModule } from '../topics/topic-directory.ts';
import { topicsModule } from '../topics/topics-module.ts';
import { treeModule } from '../tree/tree-module.ts';
import { undoModule } from '../undo/undo-module.ts';
import { FIRST_VERSION, versionsModule } from '../versions/versions-module.ts';

/** The modules that every machine needs. */
export const BASE_MODULES = [
  keyspaceModule,
  leasesModule,
  membersModule,
  alarmsModule,
  authModule,
  versionsModule,
] as const;

/** Only append: the state hash has the modules in this order, and members of different releases compare their hashes. */
export const MODULES = [
  ...BASE_MODULES,
  sessionsModule,
  batchesModule,
  treeModule,
  catalogueModule,
  groupsModule,
  accessKeysModule,
  queueDirectoryModule,
  queuesModule,
  importsModule,
  topicDirectoryModule,
  topicsModule,
  setupModule,
  observersModule,
  autopilotModule,
  placementsModule,
  namespacesModule,
  undoModule,
] as const;

/** The machine's own tables: the meta row, and which proposals were applied. */
const MACHINE_TABLES: readonly StateTable[] = [
  { number: TABLE.meta, inNewCluster: 'kept' },
  { number: TABLE.origins, inNewCluster: 'dropped' },
];

/** A list of modules with lookup by name and by tag. */
export class StateModules {
  readonly list: readonly StateModule[];
  /** By number. */
  readonly tables: ReadonlyMap<Table, StateTable>;
  /** The highest cluster version that any command or rule needs. A member that runs these modules understands it. */
  readonly version: number;
  /** The versions at which these modules have changed. */
  private readonly versions: readonly number[];
  private readonly byName: Readonly<Record<string, StateModule>>;
  private readonly byTag: readonly (StateModule | undefined)[];

  constructor(list: readonly StateModule[]) {
    this.list = list;
    const tables = [...MACHINE_TABLES, ...list.flatMap((module) => module.tables)];
    this.tables = new Map(tables.sort((a, b) => a.number - b.number).map((table) => [table.number, table]));
    assert(this.tables.size === tables.length, 'no two tables of the state have one number');
    this.versions = list.flatMap(({ since = FIRST_VERSION, newerCommands = {}, revisedIn = since }) => [
      since,
      ...[revisedIn].flat(),
      ...Object.values(newerCommands as Record<string, number>),
    ]);
    this.version = Math.max(...this.versions);
    this.byName = Object.fromEntries(list.map((module) => [module.name, module]));
    const byTag: (StateModule | undefined)[] = new Array(256).fill(undefined);
    for (const module of list)
      for (const tag of module.tags) {
        assert(byTag[tag] === undefined, `no two modules have commands with the tag ${tag}`);
        byTag[tag] = module;
      }
    this.byTag = byTag;
  }

  /**
   * The `version` that these modules had in the release of this cluster version. That release refuses any higher number for them, even
   * one below its own (S9).
   */
  versionAt(clusterVersion: number): number {
    return Math.max(FIRST_VERSION, ...this.versions.filter((version) => version <= clusterVersion));
  }

  has(name: string): boolean {
    return this.byName[name] !== undefined;
  }

  named(name: string): StateModule {
    const module = this.byName[name];
    assert(module !== undefined, `the state has a module ${name}`);
    return module;
  }

  /** The cluster version that a command needs. */
  versionOf({ module, kind }: StateCommand): number {
    const { since = FIRST_VERSION, newerCommands } = this.named(module);
    return newerCommands?.[kind] ?? since;
  }

  /** @throws MalformedBytes if no module has the tag, because a newer release wrote the command */
  withTag(tag: number): StateModule {
    const module = this.byTag[tag];
    if (module === undefined) throw new MalformedBytes(`a command numbered ${tag}`);
    return module;
  }
}

export const SHIPPED_MODULES: StateModules = new StateModules(MODULES);
