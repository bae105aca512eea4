/** Who loads the cluster, and where its keys are. `synod top` and the dashboard show the same tables. */
import { countText, decimalText, listText, percentText } from '../text/quantities.ts';

export interface HeavyRow {
  /** Escaped. Empty: a client without a user. */
  readonly name: string;
  readonly requestsPerSecond: number;
  /** Summed over all threads of all members. 1 is one thread's whole time. */
  readonly busyShare: number;
}

/** Each list has its largest first. */
export interface Heaviest {
  readonly users: readonly HeavyRow[];
  readonly addresses: readonly HeavyRow[];
  readonly kinds: readonly HeavyRow[];
  /** The prefix is escaped. */
  readonly prefixes: readonly { readonly prefix: string; readonly keys: number }[];
  /** The names of the members whose load is left out. */
  readonly missing: readonly string[];
}

export interface HeaviestTable {
  readonly caption: string;
  /** The first column holds names, and the others numbers. */
  readonly titles: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export function heaviestTables({ users, addresses, kinds, prefixes }: Heaviest): HeaviestTable[] {
  const ofLoad = (caption: string, title: string, rows: readonly HeavyRow[]): HeaviestTable => ({
    caption,
    titles: [title, 'Req/s', 'Busy'],
    rows: rows.map((row) => [
      row.name || '(none)',
      decimalText(row.requestsPerSecond),
      percentText(row.busyShare),
    ]),
  });
  return [
    ofLoad('Users', 'User', users),
    ofLoad('Addresses', 'Address', addresses),
    ofLoad('Kinds of request', 'Request', kinds),
    {
      caption: 'Largest prefixes',
      titles: ['Prefix', 'Keys'],
      rows: prefixes.map(({ prefix, keys }) => [prefix, countText(keys)]),
    },
  ];
}

export function missingText({ missing }: Heaviest): string | undefined {
  return missing.length === 0 ? undefined : `The load of ${listText(missing)} is not known.`;
}
