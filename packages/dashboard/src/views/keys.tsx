/** Keys as a tree, and the selected key with its value and its history. */

import { useState } from 'preact/hooks';
import type { ShownRecord } from '../api/calls.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Card, Empty, Facts, Heading, Loaded } from '../parts/blocks.tsx';
import { NameTree, selectedPath } from '../parts/name-tree.tsx';
import { Table } from '../parts/table.tsx';
import { UndoButton } from '../parts/undo-button.tsx';
import { agoText, ChangeBadge, LeaseLink, Preview, Value } from '../parts/values.tsx';
import { type ByteString, escaped } from '../text/byte-text.ts';
import { bytesText, countText } from '../text/quantities.ts';
import { KeyDeletion, type KeyDraft, KeyEditor } from './key-editor.tsx';

/** For what never changes, or is read again when the key changes. */
const RARELY_MS = 15_000;

export function Keys({ visit, query }: ViewProps) {
  const selected = selectedPath(query);
  const [isAdding, setAdding] = useState(false);
  const folder = selected.slice(0, selected.lastIndexOf('/') + 1);
  return (
    <>
      <Heading title="Keys" about="The keys that you may read, with slashes as folders.">
        {visit.mayEdit && <UndoButton kind="keys" path={escaped(folder)} />}
        {visit.mayEdit && (
          <button type="button" class="primary" onClick={() => setAdding(true)}>
            New key
          </button>
        )}
      </Heading>
      <NameTree view="keys">
        {selected === '' ? (
          <Card>
            <Empty icon="key" title="Select a key" hint="Its value and its history appear here." />
          </Card>
        ) : (
          <SelectedKey key={selected} name={selected} mayEdit={visit.mayEdit} />
        )}
      </NameTree>
      {isAdding && (
        <KeyEditor draft={{ key: folder, value: '', modRevision: 0 }} onClose={() => setAdding(false)} />
      )}
    </>
  );
}

function SelectedKey({ name, mayEdit }: { readonly name: ByteString; readonly mayEdit: boolean }) {
  const details = useAnswer('key', { key: name, revision: 0 });
  const [edited, edit] = useState<KeyDraft>();
  const [doomed, doom] = useState<KeyDraft>();
  const [earlier, showEarlier] = useState<number>();
  const record = details.answer?.record;
  const mayWrite = mayEdit && details.answer?.mayWrite === true;
  const draftOf = (value: ByteString): KeyDraft => ({
    key: name,
    value,
    modRevision: record?.modRevision ?? 0,
  });
  const tools = record && mayWrite && (
    <>
      <button type="button" onClick={() => edit(draftOf(record.value))}>
        Edit
      </button>
      <button type="button" class="danger" onClick={() => doom(draftOf(''))}>
        Delete
      </button>
    </>
  );
  return (
    <>
      <Loaded from={details}>
        {() => (
          <>
            <Card title={<span class="key">{escaped(name)}</span>} tools={tools}>
              {record ? (
                <KeyContent record={record} />
              ) : (
                <Empty
                  icon="key"
                  title="This key does not exist"
                  hint="Its history may have earlier values."
                />
              )}
            </Card>
            {earlier && (
              <EarlierValue
                key={earlier}
                name={name}
                revision={earlier}
                onRestore={mayWrite ? (value) => edit(draftOf(value)) : undefined}
              />
            )}
            <History name={name} latest={record?.modRevision} onShow={showEarlier} />
          </>
        )}
      </Loaded>
      {edited && <KeyEditor draft={edited} onClose={() => edit(undefined)} />}
      {doomed && <KeyDeletion draft={doomed} onClose={() => doom(undefined)} />}
    </>
  );
}

function KeyContent({
  record: { value, modRevision, createRevision, version, lease },
}: {
  readonly record: ShownRecord;
}) {
  return (
    <>
      <Facts
        of={{
          Revision: countText(modRevision),
          'First revision': countText(createRevision),
          Version: countText(version),
          Size: bytesText(value.length),
          Lease: <LeaseLink id={lease} />,
        }}
      />
      <Value bytes={value} />
    </>
  );
}

interface EarlierValueProps {
  readonly name: ByteString;
  readonly revision: number;
  readonly onRestore: ((value: ByteString) => void) | undefined;
}

function EarlierValue({ name, revision, onRestore }: EarlierValueProps) {
  return (
    <Loaded from={useAnswer('key', { key: name, revision }, RARELY_MS)}>
      {({ record }) =>
        record && (
          <Card
            title={`Value at revision ${countText(record.modRevision)}`}
            tools={
              onRestore && (
                <button type="button" onClick={() => onRestore(record.value)}>
                  Restore
                </button>
              )
            }
          >
            <Value bytes={record.value} />
          </Card>
        )
      }
    </Loaded>
  );
}

interface HistoryProps {
  readonly name: ByteString;
  /** Undefined: the key does not exist. */
  readonly latest: number | undefined;
  readonly onShow: (revision: number) => void;
}

function History({ name, latest, onShow }: HistoryProps) {
  const [before, setBefore] = useState<number>();
  const history = useAnswer(
    'keyHistory',
    { key: name, before: before ?? (latest === undefined ? 0 : latest + 1) },
    RARELY_MS,
  );
  return (
    <Loaded from={history}>
      {({ changes, hasMore, compactRevision }) => (
        <Card
          title="History"
          tools={
            <>
              {before && (
                <button type="button" onClick={() => setBefore(undefined)}>
                  Newest
                </button>
              )}
              {hasMore && (
                <button type="button" onClick={() => setBefore(changes.at(-1)!.revision)}>
                  Older
                </button>
              )}
            </>
          }
        >
          <Table
            rows={changes}
            columns={[
              {
                title: 'Revision',
                // A compaction keeps the value that was current then, but it can be read only from that revision on.
                cell: ({ revision, kind }) =>
                  kind === 'deleted' ? (
                    countText(revision)
                  ) : (
                    <button
                      type="button"
                      class="link"
                      onClick={() => onShow(Math.max(revision, compactRevision))}
                    >
                      {countText(revision)}
                    </button>
                  ),
              },
              { title: 'Change', cell: ({ kind }) => <ChangeBadge kind={kind} /> },
              { title: 'When', cell: ({ age }) => agoText(age) },
              { title: 'Value', kind: 'wide', cell: ({ preview }) => <Preview bytes={preview} /> },
            ]}
          />
          {!hasMore && compactRevision > 0 && (
            <p class="footnote">The history before revision {countText(compactRevision)} is compacted.</p>
          )}
        </Card>
      )}
    </Loaded>
  );
}
