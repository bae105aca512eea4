/** The well-behaved clients whose latency `main.ts` measures, one for each protocol. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { connect } from 'node:net';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { connectGrpc } from '@synod/network/grpc/client.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { FrameSplitter } from '../../../server/src/capabilities/zookeeper/connection/frame-splitter.ts';
import { JuteReader } from '../../../server/src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../../server/src/capabilities/zookeeper/records/opcodes.ts';
import { REPLY_HEADER, REQUESTS } from '../../../server/src/capabilities/zookeeper/records/records.ts';
import { bytesField, PATHS } from '../keys/request-messages.ts';
import { jute, ZOOKEEPER_GREETING } from './disturbances.ts';

const HOST = '127.0.0.1';

/** Calls reject unless they succeed. */
export interface Bystander {
  read(key: string): Promise<void>;
  write(key: string, value: Buffer): Promise<void>;
  close(): void;
}

export function etcdBystander(port: number): Bystander {
  const client = connectGrpc({ host: HOST, port });
  const send = async (path: string, ...fields: Buffer[]): Promise<void> => {
    const { status } = await client.call(path, Buffer.concat(fields));
    assert.equal(status.code, STATUS.ok);
  };
  return {
    read: (key) => send(PATHS['range-linearizable'], bytesField(1, key)),
    write: (key, value) => send(PATHS.put, bytesField(1, key), bytesField(2, value)),
    close: () => client.destroy(),
  };
}

export function consulBystander(port: number): Bystander {
  const agent = new Agent({ keepAlive: true, maxSockets: 16 });
  const send = async (method: string, key: string, value?: Buffer): Promise<void> => {
    const sent = request({ host: HOST, port, agent, method, path: `/v1/kv/${key}` }).end(value);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    assert.equal(response.resume().statusCode, 200);
  };
  return {
    read: (key) => send('GET', key),
    write: (key, value) => send('PUT', key, value),
    close: () => agent.destroy(),
  };
}

/** Creates a znode for each of the keys. */
export async function zookeeperBystander(port: number, keys: readonly string[]): Promise<Bystander> {
  const socket = connect({ host: HOST, port, noDelay: true });
  const waiting: ((reply: Buffer) => void)[] = [];
  const splitter = new FrameSplitter(2 ** 20, {
    onFrame: (reply) => waiting.shift()!(reply),
    onBadLength: () => socket.destroy(),
  });
  socket.on('data', (bytes: Buffer) => splitter.push(bytes));
  const exchange = (frame: Buffer): Promise<Buffer> => {
    socket.write(frame);
    return new Promise((resolve) => waiting.push(resolve));
  };
  const send = async (frame: Buffer): Promise<void> =>
    assert.equal(REPLY_HEADER.read(new JuteReader(await exchange(frame))).err, 0);
  await exchange(ZOOKEEPER_GREETING);
  for (const key of keys)
    await send(
      jute(OPCODE.create, REQUESTS.create, { path: `/${key}`, data: null, acl: OPEN_ACL, flags: 0 }),
    );
  return {
    read: (key) => send(jute(OPCODE.getData, REQUESTS.watch, { path: `/${key}`, watch: false })),
    write: (key, data) =>
      send(jute(OPCODE.setData, REQUESTS.setData, { path: `/${key}`, data, version: -1 })),
    close: () => socket.destroy(),
  };
}
