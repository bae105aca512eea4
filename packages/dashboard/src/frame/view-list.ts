/** The views in the order of the menu, one line each. */

import type { FunctionComponent } from 'preact';
import type { ViewProps } from '../page/live-overview.ts';
import type { IconName } from '../parts/icon.tsx';
import { Accounts } from '../views/accounts.tsx';
import { Backups } from '../views/backups.tsx';
import { Services } from '../views/consul.tsx';
import { Files } from '../views/files.tsx';
import { Groups } from '../views/groups.tsx';
import { Keys } from '../views/keys.tsx';
import { Leases } from '../views/leases.tsx';
import { Load } from '../views/load.tsx';
import { Locks } from '../views/locks.tsx';
import { Namespaces } from '../views/namespaces.tsx';
import { Observers } from '../views/observers.tsx';
import { Overview } from '../views/overview.tsx';
import { Postgres } from '../views/postgres.tsx';
import { Queues } from '../views/queues.tsx';
import { Schedules } from '../views/schedules.tsx';
import { Topics } from '../views/topics.tsx';
import { Watch } from '../views/watch.tsx';
import { Znodes } from '../views/zookeeper.tsx';

export interface ListedView {
  readonly section: string;
  /** In the page's address. */
  readonly name: string;
  readonly title: string;
  readonly icon: IconName;
  readonly View: FunctionComponent<ViewProps>;
  /** Listed only if the member names it. */
  readonly isOptional?: true;
  /** An observer lacks its data. */
  readonly isOnlyAtMembers?: true;
  readonly showsOverview?: true;
}

export const VIEWS: readonly ListedView[] = [
  { section: 'Cluster', name: '', title: 'Overview', icon: 'overview', View: Overview, showsOverview: true },
  { section: 'Cluster', name: 'load', title: 'Load', icon: 'load', View: Load },
  { section: 'Cluster', name: 'groups', title: 'Groups', icon: 'groups', View: Groups, showsOverview: true },
  {
    section: 'Cluster',
    name: 'namespaces',
    title: 'Namespaces',
    icon: 'groups',
    View: Namespaces,
    isOnlyAtMembers: true,
  },
  { section: 'Cluster', name: 'observers', title: 'Observers', icon: 'tree', View: Observers },
  { section: 'Data', name: 'keys', title: 'Keys', icon: 'key', View: Keys },
  { section: 'Data', name: 'watch', title: 'Watch', icon: 'watch', View: Watch },
  { section: 'Data', name: 'queues', title: 'Queues', icon: 'queue', View: Queues, isOnlyAtMembers: true },
  { section: 'Data', name: 'topics', title: 'Topics', icon: 'topic', View: Topics, isOnlyAtMembers: true },
  { section: 'Data', name: 'files', title: 'Files', icon: 'leaf', View: Files, isOptional: true },
  {
    section: 'Data',
    name: 'postgres',
    title: 'PostgreSQL',
    icon: 'database',
    View: Postgres,
    isOptional: true,
    showsOverview: true,
  },
  { section: 'Data', name: 'znodes', title: 'ZooKeeper', icon: 'tree', View: Znodes, isOptional: true },
  { section: 'Coordination', name: 'leases', title: 'Leases', icon: 'clock', View: Leases },
  { section: 'Coordination', name: 'locks', title: 'Locks and elections', icon: 'lock', View: Locks },
  { section: 'Coordination', name: 'schedules', title: 'Schedules', icon: 'calendar', View: Schedules },
  { section: 'Coordination', name: 'services', title: 'Services', icon: 'services', View: Services },
  { section: 'Administration', name: 'users', title: 'Users and roles', icon: 'user', View: Accounts },
  {
    section: 'Administration',
    name: 'backups',
    title: 'Backups',
    icon: 'download',
    View: Backups,
    isOnlyAtMembers: true,
  },
];
