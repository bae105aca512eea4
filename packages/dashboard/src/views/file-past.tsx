/** The past of a bucket: its trash and its snapshots. */
import { useState } from 'preact/hooks';
import type { ShownSnapshot, ShownTrash } from '../api/application.ts';
import { linkTo } from '../page/address.ts';
import { useAction, useAnswer } from '../page/live-answer.ts';
import { call } from '../page/member-calls.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Card, Empty, Loaded, Problem } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText } from '../parts/values.tsx';
import { bytesText } from '../text/quantities.ts';
import { DownloadButton, RestoreButton } from './file-actions.tsx';

interface BucketProps {
  readonly bucket: string;
  readonly mayEdit: boolean;
}

export function Trash({ bucket, mayEdit, from }: BucketProps & { readonly from: string }) {
  const columns: readonly PageColumn<ShownTrash>[] = [
    { title: 'Name', kind: 'wide', cell: ({ key }) => <span class="key">{key || '/'}</span> },
    { title: 'Size', kind: 'number', cell: ({ size, isFolder }) => bytesText(isFolder ? undefined : size) },
    { title: 'Deleted or replaced', cell: ({ removedMs }) => dateText(removedMs) },
    {
      title: '',
      kind: 'actions',
      cell: ({ key, revision, isFolder }) => {
        const entry = { file: { bucket, key, snapshot: '', revision }, isFolder };
        return (
          <>
            {!isFolder && <DownloadButton {...entry} />}
            {mayEdit && <RestoreButton {...entry} />}
          </>
        );
      },
    },
  ];
  return (
    <Loaded from={useAnswer('trash', { bucket, from })}>
      {({ rows, next }) => (
        <Card
          title="Trash"
          tools={next && <a href={linkTo('files', { bucket, tab: 'trash', from: next })}>Next page</a>}
        >
          {rows.length === 0 ? (
            <Empty
              icon="leaf"
              title="Nothing here"
              hint="Deleted and replaced files appear here, the newest first."
            />
          ) : (
            <Table rows={rows} columns={columns} keyOf={({ key, revision }) => `${revision} ${key}`} />
          )}
        </Card>
      )}
    </Loaded>
  );
}

export function Snapshots({ bucket, mayEdit }: BucketProps) {
  const [name, setName] = useState('');
  const { isBusy, problem, run } = useAction();
  const take = (event: Event): void => {
    event.preventDefault();
    void run(() => call('takeSnapshot', { bucket, snapshot: name }).then(() => setName('')));
  };
  const form = (
    <form class="tools" onSubmit={take}>
      <input
        required
        aria-label="Name of the snapshot"
        placeholder="Name"
        value={name}
        onInput={(event) => setName(event.currentTarget.value)}
      />
      <button type="submit" class="primary" disabled={isBusy}>
        Take a snapshot
      </button>
    </form>
  );
  return (
    <Loaded from={useAnswer('snapshots', { bucket })}>
      {(snapshots) => (
        <>
          <Problem problem={problem} />
          <Card title="Snapshots" tools={mayEdit && form}>
            {snapshots.length === 0 ? (
              <Empty
                icon="leaf"
                title="No snapshots"
                hint="A snapshot keeps the bucket as it is now, and copies nothing."
              />
            ) : (
              <Table
                rows={snapshots}
                columns={snapshotColumns({ bucket, mayEdit })}
                keyOf={(one) => one.name}
              />
            )}
          </Card>
        </>
      )}
    </Loaded>
  );
}

function snapshotColumns({ bucket, mayEdit }: BucketProps): readonly PageColumn<ShownSnapshot>[] {
  return [
    {
      title: 'Name',
      kind: 'wide',
      cell: ({ name }) => (
        <a class="key" href={linkTo('files', { bucket, snapshot: name })}>
          {name}
        </a>
      ),
    },
    { title: 'Taken', cell: ({ createdMs }) => dateText(createdMs) },
    {
      title: '',
      kind: 'actions',
      cell: ({ name: snapshot }) =>
        mayEdit && (
          <>
            <RestoreButton file={{ bucket, key: '', snapshot, revision: 0 }} isFolder />
            <ActionButton
              label="Delete"
              isDangerous
              asks={{ question: `Delete the snapshot ${snapshot}?`, effect: 'This cannot be undone.' }}
              work={() => call('deleteSnapshot', { bucket, snapshot })}
            />
          </>
        ),
    },
  ];
}
