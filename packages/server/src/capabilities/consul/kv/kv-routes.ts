/** The endpoints of Consul's KV. */

import { KeyWaits } from '@synod/coordination/recipes/key-waits.ts';
import type { Host } from '../../../host/host.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { BatchRunner } from './batch-runner.ts';
import type { KvNames } from './kv-names.ts';
import { KvReads } from './kv-reads.ts';
import { KvWrites } from './kv-writes.ts';
import { Transactions } from './txn.ts';

export interface Kv {
  readonly routes: readonly ConsulRoute[];
  readonly stop: () => void;
}

export function openKv({ service, follow }: Host, names: KvNames, bodyBytesMax: number): Kv {
  const waits = new KeyWaits(service);
  const runner = new BatchRunner(follow);
  const reads = new KvReads(names, waits);
  const writes = new KvWrites(names, runner);
  const transactions = new Transactions(names, runner);
  const path = '/v1/kv/*key';
  // Terraform looks for the first two words.
  const tooLarge = `too large, max size: ${bodyBytesMax} bytes. Raise --consul-kv-max-value-size on all members.`;
  return {
    routes: [
      { method: 'GET', path, access: 'keys', handler: (call) => reads.get(call) },
      {
        method: 'PUT',
        path,
        access: 'keys',
        handler: (call) => writes.put(call),
        bodyBytesMax,
        bodyTooLarge: (bytes) => `Request body(${bytes} bytes) ${tooLarge}`,
      },
      { method: 'DELETE', path, access: 'keys', handler: (call) => writes.delete(call) },
      {
        method: 'PUT',
        path: '/v1/txn',
        access: 'keys',
        handler: (call) => transactions.run(call),
        bodyBytesMax,
        bodyTooLarge: () => `Request body ${tooLarge}`,
      },
    ],
    stop: () => {
      waits.stop();
      runner.stop();
    },
  };
}
