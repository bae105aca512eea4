/** PostgreSQL's files at one machine, as far as the roles care: their timelines, their WAL, and what is not synced. */
import type { WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import type { PrimaryMark } from '@synod/coordination/postgres/roles/role-ports.ts';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { WalHistory } from './wal-history.ts';

/** Each with the rule that keeps such files from serving. PostgreSQL itself notices none of them. */
const HARMS = {
  'are only partly unpacked': 'PG4',
  'have lost writes': 'PG13',
  'are only partly rewound': 'PG13',
  'were touched by pg_upgrade': 'PG15',
} as const;

export class ModelledFiles {
  systemId = '';
  timelines: readonly WalTimeline[] = [];
  wal: number[] = [];
  /** After a rewind: the WAL whose effects the copied pages may have. */
  copiedWal: readonly number[] = [];
  harm: keyof typeof HARMS | undefined = 'are only partly unpacked';
  isSynced = true;
  /** The system id in the mark `trusted`. */
  trustedFor: string | undefined;
  primaryMark: PrimaryMark | undefined;
  boots = 0;

  cutPower(random: SeededRandom): void {
    this.boots++;
    if (random.chance(0.2)) this.primaryMark = undefined;
    if (this.isSynced) return;
    this.harm ??= 'have lost writes';
    this.isSynced = true;
  }

  write(record: number): void {
    this.wal.push(record);
    this.isSynced = false;
  }

  /** For files that a standby is about to serve. @throws RuleBroken */
  check(history: WalHistory, title: string): void {
    const { harm, wal, copiedWal } = this;
    require(harm === undefined, HARMS[harm ?? 'have lost writes'], () =>
      `${title} serves files that ${harm}`);
    require(history.beginsWith(wal), 'PG4', () => `${title} is a standby with WAL that the log lacks`);
    require(history.beginsWith(copiedWal), 'PG13', () => `${title} has copied pages whose WAL the log lacks`);
  }
}
