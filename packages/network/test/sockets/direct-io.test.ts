/** The short cuts keep the order, the back-pressure and the errors of streams. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { readDirectly, writeDirectly } from '../../src/sockets/direct-io.ts';
import { until } from '../until.ts';

async function pair(t: TestContext): Promise<[Socket, Socket]> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const near = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')]);
  server.close();
  t.after(() => void [near.destroy(), far.destroy()]);
  return [near, far];
}

test('a reader that pauses stops the writer, and gets every byte in order', async (t) => {
  const [writer, reader] = await pair(t);
  const sent: Buffer[] = [];
  const received: Buffer[] = [];
  const send = (): boolean => writeDirectly(writer, sent[sent.push(randomBytes(30_011)) - 1]!);
  readDirectly(reader);
  reader.on('data', (chunk: Buffer) => {
    assert.ok(!reader.isPaused());
    if (received.push(chunk) % 3 > 0) return;
    reader.pause();
    setImmediate(() => reader.resume());
    if (writer.writable) send();
  });
  send();
  assert.equal(writer.bytesWritten, 0, 'this version of Node has the descriptor where it is expected');
  for (let round = 0; round < 3; round++) {
    while (send());
    await once(writer, 'drain');
  }
  writer.end();
  await once(reader, 'end');
  assert.ok(Buffer.concat(received).equals(Buffer.concat(sent)));
});

test('a write to a broken connection is an error of the stream', async (t) => {
  const [writer, reader] = await pair(t);
  const failed = once(writer, 'error');
  reader.resetAndDestroy();
  await until(() => !writeDirectly(writer, Buffer.from('late')));
  assert.match((await failed)[0].code, /EPIPE|ECONNRESET/);
});
