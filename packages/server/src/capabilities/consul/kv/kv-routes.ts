/** The endpoints of Consul's KV. */

import { KeyWaits } from '@synod/coordination/recipes/key-waits.ts';
import type { Host } from '../../../host/host.ts';
import { BODY_BYTES_MAX } from '../calls/limits.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { BatchRunner } from './batch-runner.ts';
import { KvNames } from './kv-names.ts';
import { KvReads } from './kv-reads.ts';
import { KvWrites } from './kv-writes.ts';
import { Transactions } from './txn.ts';

export interface Kv {
  readonly routes: readonly ConsulRoute[];
  readonly stop: () => void;
}

export function openKv({ service, follow }: Host, prefix: string): Kv {
  const names = new KvNames(prefix);
  const waits = new KeyWaits(service);
  const runner = new BatchRunner(follow);
  const reads = new KvReads(names, waits);
  const writes = new KvWrites(names, runner);
  const transactions = new Transactions(names, runner);
  const path = '/v1/kv/*key';
  return {
    routes: [
      { method: 'GET', path, access: 'keys', handler: (call) => reads.get(call) },
      {
        method: 'PUT',
        path,
        access: 'keys',
        handler: (call) => writes.put(call),
        bodyTooLarge: (bytes) =>
          `Request body(${bytes} bytes) too large, max size: ${BODY_BYTES_MAX} bytes. See https://developer.hashicorp.com/docs/agent/config/config-files#kv_max_value_size.`,
      },
      { method: 'DELETE', path, access: 'keys', handler: (call) => writes.delete(call) },
      { method: 'PUT', path: '/v1/txn', access: 'keys', handler: (call) => transactions.run(call) },
    ],
    stop: () => {
      waits.stop();
      runner.stop();
    },
  };
}
