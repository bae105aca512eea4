/** Names with slashes as a tree. Each open level reads one page of names at a time. */
import type { ComponentChildren } from 'preact';
import { createContext } from 'preact';
import { useContext, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import type { TreeBranch } from '../api/calls.ts';
import { linkTo, useAddress } from '../page/address.ts';
import { useAnswer } from '../page/live-answer.ts';
import { type ByteString, escaped, unescaped } from '../text/byte-text.ts';
import { countText } from '../text/quantities.ts';
import { Card, Loaded } from './blocks.tsx';
import { Filter, filterOf } from './filter.tsx';
import { Icon } from './icon.tsx';

/** Longer than for other calls, because many levels may be open. */
const LEVEL_INTERVAL_MS = 5_000;

interface Source {
  readonly view: 'keys' | 'znodes';
  readonly digest: string;
  readonly filter: string;
  readonly selected: ByteString;
}

const SourceContext = createContext<Source>({ view: 'keys', digest: '', filter: '', selected: '' });

export function selectedPath(query: URLSearchParams): ByteString {
  return unescaped(query.get('path') ?? '');
}

/** The tree, and beside it the children, which show what is selected. A narrow screen shows one of the two. */
export function NameTree({
  view,
  digest = '',
  children,
}: {
  readonly view: Source['view'];
  readonly digest?: string;
  readonly children: ComponentChildren;
}) {
  const { query } = useAddress();
  const filter = filterOf(query);
  const selected = selectedPath(query);
  const source = useMemo(() => ({ view, digest, filter, selected }), [view, digest, filter, selected]);
  const prefix = unescaped(view === 'znodes' ? filter.replace(/^\/?/, '/') : filter);
  return (
    <div class={selected === '' ? 'browser' : 'browser has-selection'}>
      <Card>
        <Filter label="Filter by prefix" />
        <nav class="tree" aria-label="Tree" onKeyDown={moveFocus}>
          <SourceContext.Provider value={source}>
            <Level key={prefix} prefix={prefix} />
          </SourceContext.Provider>
        </nav>
      </Card>
      <div class="stack">
        <a class="back" href={linkTo(view, { filter })}>
          ← Back to the tree
        </a>
        {children}
      </div>
    </div>
  );
}

function Level({ prefix }: { readonly prefix: ByteString }) {
  const { view, digest } = useContext(SourceContext);
  const [pageStarts, setPageStarts] = useState<readonly ByteString[]>([]);
  const level = useAnswer(view, { prefix, from: pageStarts.at(-1) ?? '', digest }, LEVEL_INTERVAL_MS);
  const nameStart = prefix.lastIndexOf('/') + 1;
  return (
    <Loaded from={level}>
      {({ branches, next }) => (
        <ul>
          {(next !== undefined || pageStarts.length > 0) && (
            <li class="pages">
              <span class="muted">Page {pageStarts.length + 1}</span>
              <button
                type="button"
                disabled={pageStarts.length === 0}
                onClick={() => setPageStarts(pageStarts.slice(0, -1))}
              >
                Previous
              </button>
              <button
                type="button"
                disabled={next === undefined}
                onClick={() => setPageStarts([...new Set([...pageStarts, next!])])}
              >
                Next
              </button>
            </li>
          )}
          {branches.length === 0 && <li class="footnote">Nothing is here.</li>}
          {branches.map((branch) => {
            const whole = branch.path ?? branch.below!.prefix;
            return <Branch key={whole} name={escaped(whole.slice(nameStart) || whole)} {...branch} />;
          })}
        </ul>
      )}
    </Loaded>
  );
}

function Branch({ name, path, below }: TreeBranch & { readonly name: string }) {
  const { view, filter, selected } = useContext(SourceContext);
  const hasSelection = below !== undefined && selected.startsWith(below.prefix);
  const [isOpen, setOpen] = useState(hasSelection);
  useLayoutEffect(() => {
    if (hasSelection) setOpen(true);
  }, [hasSelection]);
  return (
    <li>
      <div class="branch" title={name}>
        {below === undefined ? (
          <Icon name="leaf" />
        ) : (
          <button type="button" aria-expanded={isOpen} aria-label={name} onClick={() => setOpen(!isOpen)}>
            <Icon name="open" />
            {path === undefined && <span>{name}</span>}
          </button>
        )}
        {path !== undefined && (
          <a href={linkTo(view, { filter, path: escaped(path) })} aria-current={path === selected}>
            {name}
          </a>
        )}
        {below && <small class="muted">{countText(below.count)}</small>}
      </div>
      {below && isOpen && <Level prefix={below.prefix} />}
    </li>
  );
}

/** Up and down move between branches. Right and left open and close one. */
function moveFocus(event: KeyboardEvent): void {
  const branch = (event.target as Element).closest('.branch');
  if (branch === null || !event.key.startsWith('Arrow') || event.altKey || event.metaKey) return;
  event.preventDefault();
  if (event.key === 'ArrowRight' || event.key === 'ArrowLeft') {
    branch.querySelector<HTMLElement>(`[aria-expanded="${event.key === 'ArrowLeft'}"]`)?.click();
    return;
  }
  const branches = [...(event.currentTarget as Element).querySelectorAll('.branch')];
  const next = branches[branches.indexOf(branch) + (event.key === 'ArrowDown' ? 1 : -1)];
  (next?.querySelector('a') ?? next?.querySelector('button'))?.focus();
}
