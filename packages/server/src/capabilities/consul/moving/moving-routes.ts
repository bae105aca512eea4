/** The endpoints that move all data in or out: snapshots and imports. */
import type { MemberConfig } from '../../../host/member-config.ts';
import type { ConsulRoute } from '../calls/route.ts';
import type { KvNames } from '../kv/kv-names.ts';
import { importRoutes } from './import-endpoints.ts';
import { SnapshotRestore } from './snapshot-restore.ts';
import { saveSnapshot } from './snapshot-save.ts';

export function movingRoutes(
  names: KvNames,
  config: MemberConfig,
  valueBytesMax: number,
): readonly ConsulRoute[] {
  const restore = new SnapshotRestore(names, config);
  const path = '/v1/snapshot';
  return [
    { method: 'GET', path, access: 'root', handler: (call) => saveSnapshot(call, names) },
    { method: 'PUT', path, access: 'root', streamsBody: true, handler: (call) => restore.run(call) },
    ...importRoutes(names, valueBytesMax),
  ];
}
