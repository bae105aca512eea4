/** Adds up the load of several threads. Each has reported only its heaviest rows, so a light row may be too low. */
import { escapedValue } from '@synod/dashboard/text/byte-text.ts';
import type { LoadRow, LoadTables } from '../../base/admission/lanes.ts';
import { REPORT_ROWS } from '../../base/admission/limits.ts';

const NAME_LENGTH_MAX = 128;

export function summedTables(threads: readonly LoadTables[]): LoadTables {
  const table = (which: keyof LoadTables): LoadRow[] => {
    const rows = threads.flatMap((tables) => tables[which]);
    return Array.from(
      Map.groupBy(rows, ({ name }) => name),
      ([name, alike]) => ({
        name: escapedValue(Buffer.from(name.slice(0, NAME_LENGTH_MAX)).toString('latin1')),
        requestsPerSecond: alike.reduce((sum, row) => sum + row.requestsPerSecond, 0),
        busyShare: alike.reduce((sum, row) => sum + row.busyShare, 0),
      }),
    )
      .sort((a, b) => b.busyShare - a.busyShare)
      .slice(0, REPORT_ROWS);
  };
  return { users: table('users'), addresses: table('addresses'), kinds: table('kinds') };
}
