/** The changes below a prefix as they happen. After a pause or a broken connection it continues where it was. */
import { useRef, useState } from 'preact/hooks';
import { type ShownChange, WATCH_CHANGES_MAX, type WatchLine } from '../api/calls.ts';
import { useRepeated } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { type CallProblem, post, problemOf } from '../page/member-calls.ts';
import { Badge, Card, Empty, Heading, Notice, Problem } from '../parts/blocks.tsx';
import { Filter, filterOf } from '../parts/filter.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { ChangeBadge, KeyLink, Preview } from '../parts/values.tsx';
import { type ByteString, unescaped } from '../text/byte-text.ts';
import { bytesText, counted, countText } from '../text/quantities.ts';

const RETRY_MS = 2_000;

const COLUMNS: readonly PageColumn<ShownChange>[] = [
  { title: 'Revision', cell: ({ revision }) => countText(revision) },
  { title: 'Change', cell: ({ kind }) => <ChangeBadge kind={kind} /> },
  { title: 'Key', kind: 'wide', cell: ({ key }) => <KeyLink name={key} /> },
  { title: 'Value', kind: 'wide', cell: ({ preview }) => <Preview bytes={preview} /> },
  { title: 'Size', kind: 'number', cell: ({ valueBytes }) => bytesText(valueBytes) },
];

interface Seen {
  /** Newest first. */
  readonly rows: readonly ShownChange[];
  readonly total: number;
  readonly hasGap: boolean;
}

const NOTHING: Seen = { rows: [], total: 0, hasGap: false };

export function Watch({ query }: ViewProps) {
  const prefix = unescaped(filterOf(query));
  return (
    <>
      <Heading title="Watch" about="Changes of keys as they happen, newest first.">
        <Filter label="Prefix to watch" />
      </Heading>
      <Changes key={prefix} prefix={prefix} />
    </>
  );
}

function Changes({ prefix }: { readonly prefix: ByteString }) {
  const [seen, setSeen] = useState(NOTHING);
  const [isPaused, setPaused] = useState(false);
  const [state, setState] = useState<{ readonly isLive: boolean; readonly problem?: CallProblem }>({
    isLive: false,
  });
  const fromRevision = useRef(0);
  useRepeated(String(isPaused), async (ended) => {
    if (isPaused) return RETRY_MS;
    try {
      const response = await post(
        'watch',
        JSON.stringify({ prefix, fromRevision: fromRevision.current }),
        ended,
      );
      setState({ isLive: true });
      for await (const line of linesOf(response)) {
        fromRevision.current = line.nextRevision;
        setSeen((before) => withLine(before, line));
      }
      setState({ isLive: false });
    } catch (error) {
      setState(ended.aborted ? { isLive: false } : { isLive: false, problem: problemOf(error) });
    }
    return RETRY_MS;
  });
  const tools = (
    <>
      {state.isLive ? (
        <Badge tone="good">live</Badge>
      ) : (
        <Badge>{isPaused ? 'paused' : 'not connected'}</Badge>
      )}
      <button type="button" onClick={() => setPaused(!isPaused)}>
        {isPaused ? 'Resume' : 'Pause'}
      </button>
      <button type="button" onClick={() => setSeen(NOTHING)}>
        Clear
      </button>
    </>
  );
  return (
    <>
      <Problem problem={state.problem} />
      {seen.hasGap && (
        <Notice
          tone="warn"
          fact="Some changes may be missing."
          advice="They were compacted while the page did not watch."
        />
      )}
      <Card title={counted(seen.total, 'change')} tools={tools}>
        {seen.total === 0 ? (
          <Empty
            icon="watch"
            title="Waiting for changes"
            hint="Try `synod put greeting hello` in a terminal."
          />
        ) : (
          <Table rows={seen.rows} columns={COLUMNS} />
        )}
        {seen.total > seen.rows.length && (
          <p class="footnote">
            The latest {seen.rows.length}. <code>synod watch</code> prints every change.
          </p>
        )}
      </Card>
    </>
  );
}

function withLine({ rows, total, hasGap }: Seen, { changes, skipped, nextRevision }: WatchLine): Seen {
  return {
    rows: [...changes.toReversed(), ...rows].slice(0, WATCH_CHANGES_MAX),
    total: total + changes.length + skipped,
    hasGap: hasGap || nextRevision === 0,
  };
}

async function* linesOf(response: Response): AsyncGenerator<WatchLine> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = (rest + chunk.value).split('\n');
    rest = lines.pop()!;
    for (const line of lines) yield JSON.parse(line) as WatchLine;
  }
}
