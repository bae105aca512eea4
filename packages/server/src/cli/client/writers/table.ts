/** `-w table`, for members, endpoints and backups. */
import { boxTable } from '../../../terminal/commands/box-table.ts';
import { utf8, type Writer } from '../../../terminal/commands/results.ts';
import { goDuration } from './go-formats.ts';
import {
  HASH_TITLES,
  hashRows,
  MEMBER_TITLES,
  memberRows,
  SNAPSHOT_TITLES,
  STATUS_TITLES,
  snapshotRow,
  statusRows,
} from './rows.ts';

export const tableWriter: Writer = {
  memberList: ({ members }) => table(MEMBER_TITLES, memberRows(members)),
  endpointStatus: (rows) => table(STATUS_TITLES, statusRows(rows)),
  endpointHealth: (rows) =>
    table(
      ['Endpoint', 'Health', 'Took', 'Error'],
      rows.map(({ endpoint, tookMs, error }) => [endpoint, String(error === ''), goDuration(tookMs), error]),
    ),
  snapshotStatus: (facts) => table(SNAPSHOT_TITLES, [snapshotRow(facts)]),
  endpointHash: (rows) => table(HASH_TITLES, hashRows(rows)),
};

function table(...given: Parameters<typeof boxTable>): string {
  return utf8(boxTable(...given));
}
