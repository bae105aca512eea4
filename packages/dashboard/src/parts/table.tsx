/** A table. On a narrow screen each row becomes a block with labels. */
import type { ComponentChildren } from 'preact';
import type { ShownRows } from '../api/calls.ts';
import { countText, UNKNOWN } from '../text/quantities.ts';

export interface PageColumn<Row> {
  readonly title: string;
  readonly cell: (row: Row, at: number) => ComponentChildren;
  /** `wide` takes the space that the others leave. */
  readonly kind?: 'number' | 'wide' | 'actions';
}

interface TableProps<Row> {
  readonly columns: readonly PageColumn<Row>[];
  readonly rows: readonly Row[];
  /** The widths do not depend on the content, so that tables below each other line up. */
  readonly isAligned?: boolean;
  /** Keeps a row's open dialog with it when other rows come and go. */
  readonly keyOf?: (row: Row) => string;
}

export function Table<Row>({ columns, rows, isAligned, keyOf }: TableProps<Row>) {
  return (
    <div class="table">
      <table class={isAligned ? 'aligned' : undefined}>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th scope="col" class={kind}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, at) => (
            <tr key={keyOf?.(row)}>
              {columns.map(({ title, kind, cell }) => {
                const content = cell(row, at);
                return (
                  <td class={kind} data-title={title} data-unknown={content === UNKNOWN}>
                    {content}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Says so if a list is not complete. */
export function Remainder({ of: { rows, total } }: { readonly of: ShownRows<unknown> }) {
  return total > rows.length ? (
    <p class="footnote">
      The first {rows.length} of {countText(total)}.
    </p>
  ) : null;
}
