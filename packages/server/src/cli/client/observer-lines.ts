/** The summary of the observers, for `synod health` and `synod top`. */
import {
  OBSERVER_FIGURES,
  type ObserverSummary,
  shownTallies,
  summaryText,
  TALLY_FIGURES,
} from '@synod/dashboard/glance/observer-tree.ts';
import { printable } from '../../terminal/process/help-layout.ts';

export function observerLines(
  summary: ObserverSummary | undefined,
  layOut: (titles: string[], rows: string[][]) => string[],
): string[] {
  if (summary === undefined) return [];
  const table = <Row>(rows: readonly Row[], figures: Record<string, (row: Row) => string>): string[] => {
    const cells = rows.map((row) => Object.values(figures).map((text) => printable(text(row))));
    return rows.length === 0 ? [] : ['', ...layOut(Object.keys(figures), cells)];
  };
  const { count, worst } = summary;
  return [
    '',
    summaryText(summary),
    ...table(shownTallies(summary), { Observers: ({ name }) => name, ...TALLY_FIGURES }),
    ...table(worst, OBSERVER_FIGURES),
    ...(count > worst.length
      ? [`These are the worst ${worst.length}. \`synod observer list\` shows all.`]
      : []),
  ];
}
