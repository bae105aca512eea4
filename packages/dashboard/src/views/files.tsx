/** The buckets and disks of the file store, or one bucket: a folder, its trash or its snapshots. */

import { Fragment } from 'preact';
import type { ShownBucket, ShownDisk, ShownFile } from '../api/calls.ts';
import { linkTo } from '../page/address.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Empty, Heading, Loaded, Notice } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { UndoButton } from '../parts/undo-button.tsx';
import { dateText } from '../parts/values.tsx';
import { bytesText, countText, UNKNOWN } from '../text/quantities.ts';
import { DownloadButton, RemoveButton, RestoreButton, UploadButton } from './file-actions.tsx';
import { Snapshots, Trash } from './file-past.tsx';

/** Each answer probes every member. */
const STORE_INTERVAL_MS = 10_000;
const TABS = { '': 'Content', trash: 'Trash', snapshots: 'Snapshots' };

interface FolderPlace {
  readonly bucket: string;
  readonly prefix: string;
  /** Empty: the present. */
  readonly snapshot: string;
}

const BUCKET_COLUMNS: readonly PageColumn<ShownBucket>[] = [
  {
    title: 'Bucket',
    kind: 'wide',
    cell: ({ name }) => <FolderLink bucket={name} prefix="" snapshot="" name={name} />,
  },
  { title: 'Files', kind: 'number', cell: ({ files }) => countText(files) },
  { title: 'Size', kind: 'number', cell: ({ bytes }) => bytesText(bytes) },
  { title: 'Versions and uploads', kind: 'number', cell: ({ keptBytes }) => bytesText(keptBytes) },
  { title: 'Quota', kind: 'number', cell: ({ quotaBytes }) => bytesText(quotaBytes || undefined) },
];

const DISK_COLUMNS: readonly PageColumn<ShownDisk>[] = [
  { title: 'Member', kind: 'wide', cell: ({ name }) => name },
  { title: 'State', cell: ({ state }) => <Badge tone={state === 'up' ? 'good' : 'warn'}>{state}</Badge> },
  { title: 'Blobs', kind: 'number', cell: ({ blobs }) => countText(blobs) },
  { title: 'Used', kind: 'number', cell: ({ heldBytes }) => bytesText(heldBytes) },
  { title: 'Free', kind: 'number', cell: ({ freeBytes }) => bytesText(freeBytes) },
];

export function Files({ query, visit: { mayEdit } }: ViewProps) {
  const bucket = query.get('bucket');
  const field = (name: string): string => query.get(name) ?? '';
  if (bucket === null)
    return (
      <>
        <Heading title="Files" about="S3 and WebDAV serve the same buckets." />
        <Store />
      </>
    );
  const [tab, snapshot] = [field('tab'), field('snapshot')];
  const shared = { bucket, mayEdit };
  return (
    <>
      <Heading title={`Bucket ${bucket}`} about="Deleted and replaced files go to the trash.">
        <div class="segments">
          {Object.entries(TABS).map(([name, title]) => (
            <button
              type="button"
              aria-pressed={name === (snapshot ? 'snapshots' : tab)}
              onClick={() => location.assign(linkTo('files', { bucket, tab: name }))}
            >
              {title}
            </button>
          ))}
        </div>
      </Heading>
      <Fragment key={String(query)}>
        {tab === 'trash' && <Trash {...shared} from={field('from')} />}
        {tab === 'snapshots' && <Snapshots {...shared} />}
        {tab === '' && (
          <Folder {...shared} prefix={field('prefix')} after={field('after')} snapshot={snapshot} />
        )}
      </Fragment>
    </>
  );
}

function Store() {
  const advice = '`synod files health` has the details.';
  return (
    <Loaded from={useAnswer('fileStore', {}, STORE_INTERVAL_MS)}>
      {({ buckets, members, problems, warnings }) => (
        <>
          {problems.length > 0 && (
            <Notice tone="bad" fact={`Files are unavailable (${problems.join('; ')}).`} advice={advice} />
          )}
          {warnings.length > 0 && (
            <Notice tone="warn" fact={`Files are less safe (${warnings.join('; ')}).`} advice={advice} />
          )}
          <Card title="Buckets">
            {buckets.length === 0 ? (
              <Empty icon="leaf" title="No buckets" hint="`synod files bucket photos` creates one." />
            ) : (
              <Table rows={buckets} columns={BUCKET_COLUMNS} />
            )}
          </Card>
          <Card title="Disks">
            <Table rows={members} columns={DISK_COLUMNS} />
          </Card>
        </>
      )}
    </Loaded>
  );
}

function Folder({
  after,
  mayEdit,
  ...place
}: FolderPlace & { readonly after: string; readonly mayEdit: boolean }) {
  const { bucket, prefix, snapshot } = place;
  const top = snapshot ? { bucket, tab: 'snapshots' } : {};
  const parent = prefix === '' ? top : { ...place, prefix: prefix.replace(/[^/]*\/?$/, '') };
  return (
    <Loaded from={useAnswer('folder', { ...place, after })}>
      {({ entries, isTruncated }) => (
        <Card
          title={
            <>
              {bucket}/{prefix} {snapshot && <Badge tone="accent">snapshot {snapshot}</Badge>}
            </>
          }
          tools={
            <>
              <a href={linkTo('files', parent)}>Up</a>
              {isTruncated && (
                <a href={linkTo('files', { ...place, after: entries.at(-1)!.key })}>Next page</a>
              )}
              {mayEdit && !snapshot && <UndoButton kind="files" path={`${bucket}/${prefix}`} />}
              {mayEdit && !snapshot && <UploadButton bucket={bucket} prefix={prefix} />}
            </>
          }
        >
          {entries.length === 0 ? (
            <Empty icon="leaf" title="No files" hint="`synod files cp` adds one." />
          ) : (
            <Table rows={entries} columns={fileColumns(place, mayEdit)} keyOf={({ key }) => key} />
          )}
        </Card>
      )}
    </Loaded>
  );
}

function fileColumns(
  { bucket, prefix, snapshot }: FolderPlace,
  mayEdit: boolean,
): readonly PageColumn<ShownFile>[] {
  const nameCell = ({ key, size }: ShownFile) => {
    // S3's clients store a folder as an empty file with the folder's own key.
    const name = key.slice(prefix.length) || '.';
    return size === undefined ? (
      <FolderLink bucket={bucket} prefix={key} snapshot={snapshot} name={name} />
    ) : (
      <span class="key">{name}</span>
    );
  };
  return [
    { title: 'Name', kind: 'wide', cell: nameCell },
    { title: 'Size', kind: 'number', cell: ({ size }) => bytesText(size) },
    {
      title: 'Changed',
      cell: ({ modifiedMs }) => (modifiedMs === undefined ? UNKNOWN : dateText(modifiedMs)),
    },
    {
      title: '',
      kind: 'actions',
      cell: ({ key, size }) => {
        const entry = { file: { bucket, key, snapshot, revision: 0 }, isFolder: size === undefined };
        return (
          <>
            {!key.endsWith('/') && <DownloadButton {...entry} />}
            {mayEdit && (snapshot ? <RestoreButton {...entry} /> : <RemoveButton {...entry} />)}
          </>
        );
      },
    },
  ];
}

function FolderLink({ name, ...place }: FolderPlace & { readonly name: string }) {
  return (
    <a class="key" href={linkTo('files', place)}>
      {name}
    </a>
  );
}
