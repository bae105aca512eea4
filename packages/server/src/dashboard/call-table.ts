/** What answers each call of a visitor. */
import type { DashboardCallName, PageAnswer } from '@synod/dashboard/api/calls.ts';
import { escaped } from '@synod/dashboard/text/byte-text.ts';
import type { ProtocolHost } from '../host/protocol.ts';
import type { DashboardAction, DashboardConfig } from './calls/dashboard-config.ts';
import { actionsOf } from './calls/own-action.ts';
import type { PageCall } from './calls/page-call.ts';
import { PageRefusal } from './calls/page-refusal.ts';
import type { RevisionClock } from './history/revision-clock.ts';
import { listAccounts } from './views/accounts.ts';
import type { BackupDownloads } from './views/backup-downloads.ts';
import { describeFileStore, listFolder } from './views/files.ts';
import { deleteKey, putKey } from './views/key-edits.ts';
import { listKeys, readKey, readKeyHistory } from './views/keys.ts';
import { listLeases } from './views/leases.ts';
import { listLocks } from './views/locks.ts';
import type { MemberReports } from './views/member-reports.ts';
import { listQueues, peekAtQueue } from './views/queues.ts';
import { listServices } from './views/services.ts';
import { listZnodes, readZnode } from './views/znodes.ts';

export type PageCallTable = {
  readonly [Name in Exclude<DashboardCallName, 'signIn' | 'signOut'>]: (
    call: PageCall,
  ) => PageAnswer<Name> | Promise<PageAnswer<Name>>;
};

/** These show no stored data and work without a leader. All others first wait for a quorum, so they see the latest rights. */
export const LEADERLESS_CALLS: ReadonlySet<string> = new Set<DashboardCallName>([
  'visit',
  'overview',
  'backups',
]);

export interface DashboardParts {
  readonly host: ProtocolHost;
  readonly config: DashboardConfig;
  readonly clock: RevisionClock;
  readonly reports: MemberReports;
  readonly backups: BackupDownloads;
}

export function callTable({ host, config, clock, reports, backups }: DashboardParts): PageCallTable {
  const { allowed } = config.dashboard;
  const askQueues = actionsOf(host.calls, 'queues');
  const askFiles = actionsOf(host.calls, 'files');
  const requireAllowed = (action: DashboardAction): void => {
    if (!allowed.includes(action))
      throw new PageRefusal(
        403,
        `This dashboard does not allow that. Start the member with --dashboard-allow=${action}.`,
      );
  };
  const edit = (message: string, change: (call: PageCall) => Promise<void>) => async (call: PageCall) => {
    requireAllowed('edit');
    const user = call.visitor.caller?.name ?? '';
    await change(call);
    host.log.info(message, { user, key: escaped(call.fields.key()) });
    return {};
  };
  return {
    visit: ({ visitor }) => ({
      memberName: config.name,
      user: visitor.caller?.name,
      mayEdit: allowed.includes('edit'),
      mayBackUp: allowed.includes('backup') && visitor.isRoot,
      optionalViews: [
        config.zookeeper && 'znodes',
        config.postgres && 'postgres',
        config.files && 'files',
      ].filter((name) => name !== undefined),
    }),
    overview: ({ fields }) => reports.overview(fields.count('historyMs')),
    keys: listKeys,
    key: readKey,
    keyHistory: (call) => readKeyHistory(call, clock),
    putKey: edit('a key was written in the dashboard', (call) => putKey(call, config.requestBytesMax)),
    deleteKey: edit('a key was deleted in the dashboard', deleteKey),
    leases: listLeases,
    locks: (call) => listLocks(call, clock),
    services: listServices,
    znodes: (call) => listZnodes(call, config.zookeeper),
    znode: (call) => readZnode(call, config.zookeeper),
    queues: (call) => listQueues(call, askQueues),
    messages: (call) => peekAtQueue(call, askQueues),
    fileStore: (call) => describeFileStore(call, askFiles),
    folder: (call) => listFolder(call, askFiles),
    accounts: listAccounts,
    backups: ({ visitor }) => backups.list(visitor),
    backupTicket: ({ visitor }) => {
      requireAllowed('backup');
      return { ticket: backups.issueTicket(visitor) };
    },
  };
}
