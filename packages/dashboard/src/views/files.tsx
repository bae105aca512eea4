/** The buckets and disks of the file store, or one folder of a bucket. */
import type { ShownBucket, ShownDisk, ShownFile } from '../api/calls.ts';
import { linkTo } from '../page/address.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Empty, Heading, Loaded, Notice } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText } from '../parts/values.tsx';
import { bytesText, countText, UNKNOWN } from '../text/quantities.ts';

/** Each answer probes every member. */
const STORE_INTERVAL_MS = 10_000;

interface FolderPlace {
  readonly bucket: string;
  readonly prefix: string;
}

const BUCKET_COLUMNS: readonly PageColumn<ShownBucket>[] = [
  { title: 'Bucket', kind: 'wide', cell: ({ name }) => <FolderLink bucket={name} prefix="" name={name} /> },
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

export function Files({ query }: ViewProps) {
  const bucket = query.get('bucket');
  return (
    <>
      <Heading title="Files" about="S3 and WebDAV serve the same buckets." />
      {bucket === null ? (
        <Store />
      ) : (
        <Folder
          key={String(query)}
          bucket={bucket}
          prefix={query.get('prefix') ?? ''}
          after={query.get('after') ?? ''}
        />
      )}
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

function Folder({ bucket, prefix, after }: FolderPlace & { readonly after: string }) {
  const parent = prefix === '' ? {} : { bucket, prefix: prefix.replace(/[^/]*\/?$/, '') };
  return (
    <Loaded from={useAnswer('folder', { bucket, prefix, after })}>
      {({ entries, isTruncated }) => (
        <Card
          title={`${bucket}/${prefix}`}
          tools={
            <>
              <a href={linkTo('files', parent)}>Up</a>
              {isTruncated && (
                <a href={linkTo('files', { bucket, prefix, after: entries.at(-1)!.key })}>Next page</a>
              )}
            </>
          }
        >
          {entries.length === 0 ? (
            <Empty icon="leaf" title="No files" hint="`synod files cp` adds one." />
          ) : (
            <Table rows={entries} columns={fileColumns({ bucket, prefix })} />
          )}
        </Card>
      )}
    </Loaded>
  );
}

function fileColumns({ bucket, prefix }: FolderPlace): readonly PageColumn<ShownFile>[] {
  const nameCell = ({ key, size }: ShownFile) => {
    // S3's clients store a folder as an empty file with the folder's own key.
    const name = key.slice(prefix.length) || '.';
    return size === undefined ? (
      <FolderLink bucket={bucket} prefix={key} name={name} />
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
  ];
}

function FolderLink({ bucket, prefix, name }: FolderPlace & { readonly name: string }) {
  return (
    <a class="key" href={linkTo('files', { bucket, prefix })}>
      {name}
    </a>
  );
}
