/** The part of a member's configuration that the dashboard reads. */
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { ZooKeeperSettings } from '../../capabilities/zookeeper/settings/settings.ts';

export interface DashboardConfig {
  readonly name: string;
  readonly protocol: 'raft' | 'paxos';
  readonly dataDirectory: string;
  readonly advertiseClientUrls: readonly string[];
  readonly requestBytesMax: number;
  readonly clientTls?: TlsConfig;
  readonly zookeeper?: ZooKeeperSettings;
  readonly postgres?: object;
  readonly files?: object;
  readonly dashboard: DashboardSettings;
}

export interface DashboardSettings {
  readonly listenUrls: readonly string[];
  /** Names in lower case under which browsers reach the dashboard, besides the member's own. */
  readonly hosts: readonly string[];
  /** What visitors may do besides reading, if their roles permit it too. */
  readonly allowed: readonly DashboardAction[];
}

export type DashboardAction = 'edit' | 'backup';
