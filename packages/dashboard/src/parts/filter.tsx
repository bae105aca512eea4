/** A search field whose text is part of the page's address, and a list that it filters. */
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import type { ShownRows } from '../api/calls.ts';
import { linkTo, useAddress } from '../page/address.ts';
import type { LiveAnswer } from '../page/live-answer.ts';
import { Card, Empty, Loaded } from './blocks.tsx';
import { Remainder } from './table.tsx';

const TYPING_PAUSE_MS = 200;

export function filterOf(query: URLSearchParams): string {
  return query.get('filter') ?? '';
}

export function Filter({ label }: { readonly label: string }) {
  const { view, query } = useAddress();
  const applied = filterOf(query);
  const [typed, setTyped] = useState<string>();
  const link = linkTo(view, { ...Object.fromEntries(query), filter: typed ?? applied });
  useLayoutEffect(() => {
    if (typed === applied) setTyped(undefined);
  }, [typed, applied]);
  useEffect(() => {
    const timer = setTimeout(() => typed !== undefined && location.replace(link), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed, link]);
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      spellcheck={false}
      autocapitalize="off"
      value={typed ?? applied}
      onInput={(event) => setTyped(event.currentTarget.value)}
    />
  );
}

interface FilteredListProps<Row> {
  readonly from: LiveAnswer<ShownRows<Row>>;
  readonly empty: Parameters<typeof Empty>[0];
  readonly children: (rows: readonly Row[]) => ComponentChildren;
}

export function FilteredList<Row>({ from, empty, children }: FilteredListProps<Row>) {
  const isFiltered = filterOf(useAddress().query) !== '';
  const nothing = isFiltered ? { ...empty, title: 'Nothing matches', hint: 'Try a shorter filter.' } : empty;
  return (
    <Loaded from={from}>
      {(list) => (
        <>
          {list.total === 0 ? (
            <Card>
              <Empty {...nothing} />
            </Card>
          ) : (
            children(list.rows)
          )}
          <Remainder of={list} />
        </>
      )}
    </Loaded>
  );
}
