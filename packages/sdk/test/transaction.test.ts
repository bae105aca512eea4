/** Which transactions the client may send again after their answer was lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../src/operations.ts';
import type { Requests } from '../src/requests.ts';
import { transact } from '../src/transaction.ts';

const READ = op.get('a');

async function isRepeatable(transaction: Parameters<typeof transact>[1]): Promise<boolean> {
  const requests = { call: (rpc: object) => Promise.reject({ rpc }) } as unknown as Requests;
  const { rpc } = await transact(requests, transaction).catch((sent) => sent);
  return rpc.isRepeatable === true;
}

test('a transaction is repeated only if neither branch writes', async () => {
  assert.equal(await isRepeatable({ do: [READ], else: [READ] }), true);
  for (const write of [op.put('a', '1'), op.delete('a')]) {
    assert.equal(await isRepeatable({ do: [READ, write], else: [READ] }), false);
    assert.equal(await isRepeatable({ do: [READ], else: [READ, write] }), false);
  }
});
