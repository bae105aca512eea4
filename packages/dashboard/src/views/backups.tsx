/** Downloads a backup, and says how to check and restore it. */
import { API_PATH, type ShownBackup } from '../api/calls.ts';
import { highest } from '../glance/glance.ts';
import { useAction, useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { call } from '../page/member-calls.ts';
import { Badge, Card, Empty, Facts, Heading, Loaded, Problem } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText } from '../parts/values.tsx';
import { bytesText, countText, UNKNOWN } from '../text/quantities.ts';

const TONES = { running: 'accent', complete: 'good', aborted: 'bad' } as const;

const COLUMNS: readonly PageColumn<ShownBackup>[] = [
  { title: 'Begun', cell: ({ unixMs }) => dateText(unixMs) },
  { title: 'State', cell: ({ state }) => <Badge tone={TONES[state]}>{state}</Badge> },
  { title: 'User', cell: ({ user }) => user ?? UNKNOWN },
  { title: 'Revision', kind: 'number', cell: ({ revision }) => countText(revision) },
  { title: 'Size', kind: 'number', cell: ({ bytes }) => bytesText(bytes) },
];

const COMMANDS = [
  { purpose: 'Take a backup', command: 'synod snapshot save backup.db' },
  { purpose: 'Check a file', command: 'synod snapshot status backup.db -w table' },
  { purpose: 'Learn how to restore', command: 'synod snapshot restore --help' },
];

export function Backups({ visit, overview }: ViewProps) {
  const { isBusy, problem, run } = useAction();
  const button = (
    <button type="button" class="primary" disabled={isBusy || !visit.mayBackUp} onClick={() => run(download)}>
      Download a backup
    </button>
  );
  return (
    <>
      <Heading
        title="Backups"
        about="One file with keys, leases, users, services and znodes, as of one moment. It has no messages of queues, no files and no PostgreSQL data."
      />
      <Problem problem={problem} />
      <Card title="The state now" tools={button}>
        <Facts
          of={{
            Revision: countText(overview && highest(overview, ({ revision }) => revision)),
            Keys: countText(overview && highest(overview, ({ load }) => load?.keys)),
            Store: bytesText(overview && highest(overview, ({ storeBytesUsed }) => storeBytesUsed)),
          }}
        />
        {!visit.mayBackUp && (
          <p class="footnote">
            A download needs the role root, and a member with <code>--dashboard-allow=backup</code>.
          </p>
        )}
      </Card>
      {visit.mayBackUp && <Downloads memberName={visit.memberName} />}
      <Card title="In a terminal">
        <Table
          rows={COMMANDS}
          columns={[
            { title: 'Purpose', cell: ({ purpose }) => purpose },
            { title: 'Command', kind: 'wide', cell: ({ command }) => <code>{command}</code> },
          ]}
        />
      </Card>
    </>
  );
}

function Downloads({ memberName }: { readonly memberName: string }) {
  return (
    <Loaded from={useAnswer('backups', {})}>
      {(backups) => (
        <Card title={`Downloads since ${memberName} started`}>
          {backups.length === 0 ? (
            <Empty icon="download" title="No downloads" hint="Backups from a terminal are not listed here." />
          ) : (
            <Table rows={backups} columns={COLUMNS} />
          )}
        </Card>
      )}
    </Loaded>
  );
}

async function download(): Promise<void> {
  const { ticket } = await call('backupTicket', {});
  Object.assign(document.createElement('a'), { href: `${API_PATH}backup?${ticket}`, download: '' }).click();
}
