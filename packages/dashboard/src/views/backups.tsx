/** The cluster's backups, and a download of the keys. */
import type { ShownBackup, ShownBackupHistory } from '../api/calls.ts';
import { highest } from '../glance/glance.ts';
import { useAction, useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { call, saveAnswer } from '../page/member-calls.ts';
import { Badge, Card, Empty, Facts, Heading, Loaded, Problem } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText } from '../parts/values.tsx';
import { bytesText, countText, durationText, UNKNOWN } from '../text/quantities.ts';

const TONES = { running: 'accent', complete: 'good', aborted: 'bad' } as const;

const COLUMNS: readonly PageColumn<ShownBackup>[] = [
  { title: 'Begun', cell: ({ unixMs }) => dateText(unixMs) },
  { title: 'State', cell: ({ state }) => <Badge tone={TONES[state]}>{state}</Badge> },
  { title: 'User', cell: ({ user }) => user ?? UNKNOWN },
  { title: 'Revision', kind: 'number', cell: ({ revision }) => countText(revision) },
  { title: 'Size', kind: 'number', cell: ({ bytes }) => bytesText(bytes) },
];

const EVENT_COLUMNS: readonly PageColumn<ShownBackupHistory['events'][number]>[] = [
  { title: 'Time', cell: ({ atMs }) => dateText(atMs) },
  {
    title: 'State',
    cell: ({ problem, bytes }) =>
      problem === undefined ? (
        <Badge tone="good">complete</Badge>
      ) : (
        <Badge tone="bad">{bytes > 0 ? 'incomplete' : 'failed'}</Badge>
      ),
  },
  {
    title: 'Taken',
    cell: ({ isScheduled, member }) => `${isScheduled ? 'scheduled' : 'by hand'}, at ${member}`,
  },
  { title: 'Target', cell: ({ target }) => <code>{target}</code> },
  { title: 'ID or problem', kind: 'wide', cell: ({ id, problem }) => problem ?? <code>{id}</code> },
  { title: 'Size', kind: 'number', cell: ({ bytes }) => bytesText(bytes || undefined) },
  {
    title: 'Written',
    kind: 'number',
    cell: ({ bytes, writtenBytes }) => bytesText(bytes ? writtenBytes : undefined),
  },
];

const COMMANDS = [
  { purpose: 'Take a backup', command: 'synod backup create TARGET' },
  { purpose: 'List what a target still has', command: 'synod backup list TARGET' },
  { purpose: 'Check the newest one', command: 'synod backup verify TARGET' },
  { purpose: 'Learn how to restore', command: 'synod backup restore --help' },
];

export function Backups({ visit, overview }: ViewProps) {
  const { isBusy, problem, run } = useAction();
  const button = (
    <button type="button" class="primary" disabled={isBusy || !visit.mayBackUp} onClick={() => run(download)}>
      Download a snapshot
    </button>
  );
  return (
    <>
      <Heading
        title="Backups"
        about="A backup has everything: keys, users, services, znodes, queues, files and PostgreSQL."
      />
      <Problem problem={problem} />
      <Loaded from={useAnswer('backupHistory', {})}>{(history) => <History {...history} />}</Loaded>
      <Card title="A snapshot of the keys" tools={button}>
        <Facts
          of={{
            Revision: countText(overview && highest(overview, ({ revision }) => revision)),
            Keys: countText(overview && highest(overview, ({ load }) => load?.keys)),
            Store: bytesText(overview && highest(overview, ({ storeBytesUsed }) => storeBytesUsed)),
          }}
        />
        <p class="footnote">
          One file with keys, leases, users, services and znodes. It lacks files, PostgreSQL and most
          messages.
        </p>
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

function History({ events, target, intervalMs, verifiedAtMs, running }: ShownBackupHistory) {
  const last = events.find(({ problem }) => problem === undefined);
  return (
    <Card title="Backups of the cluster">
      <Facts
        of={{
          'Last backup': last === undefined ? 'never' : dateText(last.atMs),
          'Last verified backup': verifiedAtMs === undefined ? 'none' : dateText(verifiedAtMs),
          Schedule:
            intervalMs === undefined ? 'none' : `every ${durationText(intervalMs / 1000)} to ${target}`,
          ...(running && {
            Running: `${Math.floor(100 * running.share)} % at ${running.member}: ${running.doing}`,
          }),
        }}
      />
      {events.length === 0 ? (
        <Empty
          icon="download"
          title="No backups"
          hint="Take one in a terminal, or start the members with --backup-target."
        />
      ) : (
        <Table rows={events} columns={EVENT_COLUMNS} />
      )}
    </Card>
  );
}

function Downloads({ memberName }: { readonly memberName: string }) {
  return (
    <Loaded from={useAnswer('backups', {})}>
      {(backups) => (
        <Card title={`Downloads since ${memberName} started`}>
          {backups.length === 0 ? (
            <Empty
              icon="download"
              title="No downloads"
              hint="Snapshots from a terminal are not listed here."
            />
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
  saveAnswer(`backup?${ticket}`);
}
