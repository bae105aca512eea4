/** Names with slashes as a tree. Each open level reads one page of names at a time. */
import type { ComponentChildren } from 'preact';
import { createContext } from 'preact';
import { useContext, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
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
  const tree = useRef<HTMLElement>(null);
  const back = useRef<HTMLAnchorElement>(null);
  const selectedLink = useRef<HTMLElement>(null);
  // A narrow screen hides the part that had the focus. On a wide one the link back is hidden, and takes no focus.
  useLayoutEffect(() => {
    if (selected === '') selectedLink.current?.focus();
    selectedLink.current = tree.current!.querySelector('[aria-current=true]');
    if (selectedLink.current !== null) back.current!.focus();
  }, [selected]);
  return (
    <div class={selected === '' ? 'browser' : 'browser has-selection'}>
      <Card>
        <Filter label="Filter by prefix" />
        <nav ref={tree} class="tree" aria-label="Tree" onKeyDown={moveFocus}>
          <SourceContext.Provider value={source}>
            <Level key={prefix} prefix={prefix} isTop />
          </SourceContext.Provider>
        </nav>
      </Card>
      <div class="stack">
        <a ref={back} class="back" href={linkTo(view, { filter })}>
          ← Back to the tree
        </a>
        {children}
      </div>
    </div>
  );
}

function Level({ prefix, isTop = false }: { readonly prefix: ByteString; readonly isTop?: boolean }) {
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
          {branches.map((branch, at) => {
            const whole = branch.path ?? branch.below!.prefix;
            return (
              <Branch
                key={whole}
                name={escaped(whole.slice(nameStart) || whole)}
                isEntry={isTop && at === 0}
                {...branch}
              />
            );
          })}
        </ul>
      )}
    </Loaded>
  );
}

/** Tab stops only at the tree's entry and at the selected branch, because a level has hundreds. */
function Branch({
  name,
  path,
  below,
  isEntry,
}: TreeBranch & { readonly name: string; readonly isEntry: boolean }) {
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
          <button
            type="button"
            tabIndex={isEntry && path === undefined ? 0 : -1}
            aria-expanded={isOpen}
            aria-label={name}
            onClick={() => setOpen(!isOpen)}
          >
            <Icon name="open" />
            {path === undefined && <span>{name}</span>}
          </button>
        )}
        {path !== undefined && (
          <a
            href={linkTo(view, { filter, path: escaped(path) })}
            tabIndex={isEntry || path === selected ? 0 : -1}
            aria-current={path === selected}
          >
            {name}
          </a>
        )}
        {below && <small class="muted">{countText(below.count)}</small>}
      </div>
      {below && isOpen && <Level prefix={below.prefix} />}
    </li>
  );
}

/** Up and down move between branches. Right opens one. Left closes one, or goes to its parent. */
function moveFocus(event: KeyboardEvent): void {
  if (!event.key.startsWith('Arrow') || event.altKey || event.metaKey) return;
  event.preventDefault();
  const target = event.target as Element;
  const level = target.closest('ul');
  const branch = target.closest('.branch');
  const branches = [...(event.currentTarget as Element).querySelectorAll('.branch')];
  // The buttons for a level's pages lead into that level.
  if (branch === null) focusOn(level?.querySelector('.branch'));
  else if (event.key === 'ArrowDown') focusOn(branches[branches.indexOf(branch) + 1]);
  else if (event.key === 'ArrowUp') focusOn(branches[branches.indexOf(branch) - 1]);
  else {
    const isLeft = event.key === 'ArrowLeft';
    const toggle = branch.querySelector<HTMLElement>(`[aria-expanded="${isLeft}"]`);
    if (toggle !== null) toggle.click();
    else if (isLeft) focusOn(level?.closest('li')?.querySelector('.branch'));
  }
}

function focusOn(branch: Element | null | undefined): void {
  (branch?.querySelector('a') ?? branch?.querySelector('button'))?.focus();
}
