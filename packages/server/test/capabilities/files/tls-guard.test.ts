/** A request without TLS, while the policy of its bucket cannot be read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import { TlsGuard } from '../../../src/capabilities/files/access/tls-guard.ts';
import type { DoorExchange } from '../../../src/capabilities/files/exchange/door-exchange.ts';

const PLAIN = { request: { socket: {}, headers: {} } } as DoorExchange;

test('a policy that cannot be read lets no request in, and the next request reads it again', async (t) => {
  t.mock.method(performance, 'now', () => 0);
  let isDown = true;
  const ask = async () => {
    if (isDown) throw new Error('no leader');
    return { attributes: {} };
  };
  const guard = new TlsGuard({ ask } as unknown as FileAccess);
  const read = () => guard.require(PLAIN, [{ action: 'GetObject', place: { bucket: 'b', key: 'k' } }]);
  await assert.rejects(read(), /no leader/);
  isDown = false;
  await read();
});
