/** What answers each call of a visitor. */

import type { DashboardCallName } from '@synod/dashboard/api/calls.ts';
import { escaped } from '@synod/dashboard/text/byte-text.ts';
import type { DashboardPart } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import type { DashboardSettings } from '../../host/member-config.ts';
import { asEdit, editsOf, type PageHandler, requireAllowed } from '../../host/page-calls/allowed-actions.ts';
import { actionsOf } from '../../host/page-calls/own-action.ts';
import type { PageCall, PageCallTable } from '../../host/page-calls/page-call.ts';
import type { RevisionClock } from './history/revision-clock.ts';
import { listAccounts } from './views/accounts.ts';
import type { BackupDownloads } from './views/backup-downloads.ts';
import { deleteKey, putKey } from './views/key-edits.ts';
import { listKeys, readKey, readKeyHistory } from './views/keys.ts';
import { listLeases } from './views/leases.ts';
import { listLocks } from './views/locks.ts';
import type { MemberReports } from './views/member-reports.ts';
import { askForRun, ScheduleViews } from './views/schedules.ts';

/** These show no stored data and work without a leader. All others first wait for a quorum, so they see the latest rights. */
export const LEADERLESS_CALLS: ReadonlySet<string> = new Set<DashboardCallName>([
  'visit',
  'overview',
  'observers',
  'groups',
  'namespaces',
  'backups',
  'backupHistory',
]);

export interface DashboardParts {
  readonly host: Host;
  readonly settings: DashboardSettings;
  readonly capabilities: readonly DashboardPart[];
  readonly clock: RevisionClock;
  readonly reports: MemberReports;
  readonly backups: BackupDownloads;
}

/** The dashboard's own calls, and those of the capabilities. */
export function callTable(parts: DashboardParts): ReadonlyMap<string, PageHandler> {
  const tables = [ownCalls(parts), ...parts.capabilities.map(({ calls = {} }) => calls)];
  return new Map(tables.flatMap((calls) => Object.entries(calls)));
}

function ownCalls({ host, settings, capabilities, clock, reports, backups }: DashboardParts): PageCallTable {
  const { config } = host;
  const { allowed } = settings;
  const schedules = new ScheduleViews(host.admission);
  const keyOf = ({ fields }: PageCall) => ({ key: escaped(fields.key()) });
  const edit = (message: string, change: (call: PageCall) => Promise<void>) =>
    asEdit(keyOf, async (call) => {
      requireAllowed(host, 'edit');
      const user = call.visitor.caller?.name ?? '';
      await change(call);
      host.log.info(message, { user, ...keyOf(call) });
      return {};
    });
  return {
    visit: ({ visitor }) => ({
      memberName: config.name,
      ...(config.observe && { isObserver: true }),
      user: visitor.caller?.name,
      mayEdit: allowed.includes('edit'),
      mayBackUp: allowed.includes('backup') && visitor.isRoot,
      optionalViews: capabilities.flatMap(({ optionalView }) => optionalView ?? []),
    }),
    overview: ({ fields }) => reports.overview(fields.count('historyMs')),
    load: (call) => actionsOf(host.calls, 'diagnostics')(call, 'heaviest'),
    observers: (call) => actionsOf(host.calls, 'observers')(call, 'list'),
    groups: (call) => actionsOf(host.calls, 'groups')(call, 'list'),
    namespaces: (call) => actionsOf(host.calls, 'namespaces')(call, 'list'),
    keys: listKeys,
    key: readKey,
    keyHistory: (call) => readKeyHistory(call, clock),
    putKey: edit('a key was written in the dashboard', (call) => putKey(call, config.requestBytesMax)),
    deleteKey: edit('a key was deleted in the dashboard', deleteKey),
    leases: listLeases,
    locks: (call) => listLocks(call, clock),
    schedules: (call) => schedules.list(call),
    scheduleTroubles: (call) => schedules.troubles(call),
    runSchedule: editsOf(host, 'base')('a run of a schedule was asked for', (call) =>
      askForRun(call, host.time.nowMs()),
    ),
    accounts: listAccounts,
    backups: ({ visitor }) => backups.list(visitor),
    backupHistory: (call) => actionsOf(host.calls, 'backup')(call, 'history'),
    backupTicket: (call) => {
      requireAllowed(host, 'backup');
      return backups.issueTicket(call);
    },
  };
}
