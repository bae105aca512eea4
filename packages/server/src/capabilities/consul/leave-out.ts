/** A restore without Consul drops the catalogue and the sessions. Keys stay, because etcd's clients share them, but lose their locks. */
import { TABLE } from '@synod/coordination/backend/backend.ts';
import { catalogueModule } from '@synod/coordination/catalogue/catalogue-module.ts';
import { decodeRow, encodeRecordRow, placeOfRowKey } from '@synod/coordination/keyspace/row.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { NO_SESSION } from '@synod/coordination/state/values.ts';
import type { RestoreSite } from '../../host/contract/backup.ts';

export function leaveOut(site: RestoreSite): void {
  site.dropFromMain([catalogueModule, sessionsModule]);
  site.rewriteMain((store) => ({
    put: (table, key, value) =>
      store.put(table, key, table === TABLE.revisions ? unlocked(key, value) : value),
    end() {},
  }));
}

function unlocked(key: Uint8Array, value: Uint8Array): Uint8Array {
  const row = decodeRow(placeOfRowKey(key).revision, value);
  return row.lock === undefined
    ? value
    : encodeRecordRow({ ...row, lock: { ...row.lock, session: NO_SESSION } });
}
