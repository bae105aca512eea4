/** The common operations of etcd's clients, at a real member. */
import assert from 'node:assert/strict';
import { connect } from '@synod/sdk';
import { TestCluster } from '../../../server/test/member/test-cluster.ts';
import type { CostRow } from '../row.ts';

const REPEATS = 50;

export const ROWS: readonly CostRow[] = [
  {
    name: 'keys: a put',
    of: 'keys',
    n: 500,
    async run(n, meter) {
      const [member] = (await TestCluster.started(meter, { size: 1 })).members;
      const synod = await connect(`127.0.0.1:${member!.running!.clientPorts[0]}`);
      meter.after(() => synod.close());
      await Promise.all(Array.from({ length: n }, (_, at) => synod.put(`key/${at}`, 'value')));
      await meter.steps(async () => {
        for (let at = 0; at < REPEATS; at++) await synod.put(`key/${at}`, 'changed');
      }, REPEATS);
      assert.equal((await synod.get('key/0'))?.record.value, 'changed');
    },
  },
];
