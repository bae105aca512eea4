/** Renewals of a lease. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectGarbage } from '../../server/src/base/runtime/memory-use.ts';
import { leaseRenewals } from '../src/lease-session.ts';

test('renewals do not keep their earlier answers in memory', async () => {
  const client = {
    options: { commandTimeoutMs: 1000 },
    stream: (_: unknown, { onMessage }: { onMessage(answer: object): void }) => ({
      send: () => onMessage({ TTL: 0.001 }),
      cancel() {},
    }),
  };
  const renewals = leaseRenewals(client as never, '1' as never);
  const first = await renewals.next().then(({ value }) => new WeakRef(value));
  for (let count = 0; count < 3; count++) await renewals.next();
  await collectGarbage('thorough');
  assert.equal(first.deref(), undefined);
  await renewals.return(undefined);
});
