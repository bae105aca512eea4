/** ZooKeeper's tree, and the selected znode with its data and its access list. */

import { useState } from 'preact/hooks';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Empty, Facts, Heading, Loaded } from '../parts/blocks.tsx';
import { NameTree, selectedPath } from '../parts/name-tree.tsx';
import { Table } from '../parts/table.tsx';
import { UndoButton } from '../parts/undo-button.tsx';
import { dateText, Value } from '../parts/values.tsx';
import { type ByteString, escaped } from '../text/byte-text.ts';
import { countText } from '../text/quantities.ts';

export function Znodes({ query, visit }: ViewProps) {
  const path = selectedPath(query);
  const [digest, setDigest] = useState('');
  const submit = (event: Event): void => {
    event.preventDefault();
    setDigest(String(new FormData(event.target as HTMLFormElement).get('digest')));
  };
  return (
    <>
      <Heading title="ZooKeeper" about="Each znode’s access list decides what you may read.">
        <form class="tools" onSubmit={submit}>
          <input
            name="digest"
            type="password"
            autocomplete="off"
            aria-label="Digest"
            placeholder="user:password"
          />
          <button type="submit">Use digest</button>
        </form>
        {visit.mayEdit && <UndoButton kind="znodes" path={escaped(path)} digest={digest} />}
      </Heading>
      <NameTree view="znodes" digest={digest}>
        {path === '' ? (
          <Card>
            <Empty icon="tree" title="Select a znode" hint="Its data and its access list appear here." />
          </Card>
        ) : (
          <Znode key={path} path={path} digest={digest} />
        )}
      </NameTree>
    </>
  );
}

function Znode({ path, digest }: { readonly path: ByteString; readonly digest: string }) {
  return (
    <Loaded from={useAnswer('znode', { path, digest })}>
      {({ data, version, mzxid, ctimeMs, mtimeMs, childCount, ephemeralOwner, acl }) => (
        <>
          <Card
            title={<span class="key">{escaped(path)}</span>}
            tools={ephemeralOwner && <Badge tone="accent">ephemeral, session {ephemeralOwner}</Badge>}
          >
            <Facts
              of={{
                Version: countText(version),
                Zxid: `0x${mzxid.toString(16)}`,
                Children: countText(childCount),
                Created: dateText(ctimeMs),
                Changed: dateText(mtimeMs),
              }}
            />
            <Value bytes={data} />
          </Card>
          <Card title="Access list">
            <Table
              rows={acl}
              columns={[
                { title: 'Identity', cell: ({ identity }) => <code>{escaped(identity)}</code> },
                {
                  title: 'Permissions',
                  kind: 'wide',
                  cell: ({ permissions }) => permissions.map((name) => <Badge>{name}</Badge>),
                },
              ]}
            />
          </Card>
        </>
      )}
    </Loaded>
  );
}
