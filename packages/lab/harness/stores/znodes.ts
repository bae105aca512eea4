/** Znodes, through ZooKeeper's protocol. Only the holder of the password may read or change them. */
import { connect } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import type { Format } from '../../../server/src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../../server/src/capabilities/zookeeper/records/opcodes.ts';
import { REPLIES, REQUESTS } from '../../../server/src/capabilities/zookeeper/records/records.ts';
import { FrameClient } from '../../../server/test/capabilities/zookeeper/frame-client.ts';
import { hostAndPort, type Item, readTls, type Store } from './store.ts';

const NODE_EXISTS = -110;
const AUTH_XID = -4;
const CREATOR_ONLY = [{ scheme: 'auth', id: '', permissions: 31 }];

export const ZNODES: Store = {
  name: 'znodes',
  groups: /^0$/,
  valueBytesMax: 500,
  open(at, access, space) {
    const options = { ...hostAndPort(at.zookeeper), ...readTls(access) };
    const client = new FrameClient((access.tls ? connectSecurely(options) : connect(options)).setNoDelay());
    const closed = client.closed().then(() => Promise.reject(new Error('the connection has ended')));
    closed.catch(() => {});
    const session = client.begin().then(() => {
      const auth = Buffer.from(`${access.user ?? 'root'}:${access.password}`);
      client.send(OPCODE.auth, REQUESTS.auth, { type: 0, scheme: 'digest', auth }, AUTH_XID);
    });
    const ask = async <Request>(opcode: number, format: Format<Request>, request: Request, allowed = 0) => {
      const { err, body } = await Promise.race([
        closed,
        session.then(() => client.ask(opcode, format, request)),
      ]);
      if (err !== 0 && err !== allowed) throw new Error(`ZooKeeper's error ${err}`);
      return body;
    };
    const parent = `/${space}`;
    const create = (path: string, value: string, allowed?: number) =>
      ask(
        OPCODE.create,
        REQUESTS.create,
        { path, data: Buffer.from(value), acl: CREATOR_ONLY, flags: 0 },
        allowed,
      );
    return {
      prepare: () => create(parent, '', NODE_EXISTS),
      create: (name, value) => create(`${parent}/${name}`, value),
      replace: (name, value) =>
        ask(OPCODE.setData, REQUESTS.setData, {
          path: `${parent}/${name}`,
          data: Buffer.from(value),
          version: -1,
        }),
      delete: (name) => ask(OPCODE.delete, REQUESTS.version, { path: `${parent}/${name}`, version: -1 }),
      async readAll() {
        await ask(OPCODE.sync, REQUESTS.sync, { path: parent });
        const listed = await ask(OPCODE.getChildren, REQUESTS.watch, { path: parent, watch: false });
        const items: Item[] = [];
        for (const name of REPLIES.children.read(listed).children ?? []) {
          const reply = await ask(OPCODE.getData, REQUESTS.watch, {
            path: `${parent}/${name}`,
            watch: false,
          });
          items.push([name, Buffer.from(REPLIES.data.read(reply).data ?? []).toString()]);
        }
        return items;
      },
      close: () => void client.socket.destroy(),
    };
  },
};
