/** A peer that is known by a name. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '@synod/consensus';
import type { TcpAddress } from '@synod/network/sockets/socket-address.ts';
import { until } from '@synod/network/test/until.ts';
import { A, B, LIFE, listeningMember } from './transport-members.ts';

/** No resolver is asked for a name of this length. */
const UNRESOLVABLE = 'x'.repeat(300);

test('a stream reaches a connected peer whose name no longer resolves', async (context) => {
  const peers = new Map<MemberId, readonly TcpAddress[]>();
  const a = await listeningMember(context, A, { peers });
  const b = await listeningMember(context, B, { peers });
  const named = { host: 'localhost', port: b.address.port };
  peers.set(A, [a.address]).set(B, [named]);
  b.transport.streams.serve('greeting', (stream) => stream.end('hello'));
  for (const { transport } of [a, b]) transport.start(LIFE);
  await until('its own link is up', () => a.transport.streams.routeTo(B)?.addresses.length === 2);
  named.host = UNRESOLVABLE;
  const stream = await a.transport.streams.open(B, 'greeting');
  assert.equal(Buffer.concat(await stream.toArray()).toString(), 'hello');
});
