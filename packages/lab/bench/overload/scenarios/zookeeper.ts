/** One znode with 100,000 children. */
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { OPCODE } from '../../../../server/src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../../../server/src/capabilities/zookeeper/records/records.ts';
import { multiOf } from '../../../../server/test/capabilities/zookeeper/frame-client.ts';
import type { Client } from '../client.ts';
import {
  countText,
  inParallel,
  LOCK_SECONDS,
  type Scenario,
  SMALL_VALUE,
  scaled,
  times,
} from './scenario.ts';

const MULTI_SIZE = 1_000;
const EPHEMERAL = 1;
const SMALL = Buffer.from(SMALL_VALUE);
/** Just below `jute.maxbuffer`. */
const LARGE = Buffer.alloc(1_000_000, 'x');

const creation = (path: string, flags = 0) => ({ path, data: SMALL, acl: OPEN_ACL, flags });
const createAll = (client: Client, paths: readonly string[]) =>
  client.zookeeper().ask(
    OPCODE.multi,
    multiOf(OPCODE.create, REQUESTS.create),
    paths.map((path) => creation(path)),
  );
const childrenOf = (client: Client, path: string) =>
  client.zookeeper().ask(OPCODE.getChildren, REQUESTS.watch, { path, watch: false });
const get = (client: Client, path: string) =>
  client.zookeeper().ask(OPCODE.getData, REQUESTS.watch, { path, watch: false });
const set = (client: Client, path: string, data: Buffer) =>
  client.zookeeper().ask(OPCODE.setData, REQUESTS.setData, { path, data, version: -1 });

export function zookeeper(scale: number): Scenario {
  const count = scaled(100_000, scale, MULTI_SIZE);
  const childOf = (number: number): string => `/many/child-${number % count}`;
  const batchOf = (batch: number): string[] => times(MULTI_SIZE, (at) => childOf(batch * MULTI_SIZE + at));
  const list = (client: Client) => childrenOf(client, '/many');
  return {
    contents: `${countText(count)} children`,
    doors: ['zookeeper'],
    peer: 'ZooKeeper',
    async fill(client) {
      await createAll(client, [
        '/many',
        '/few',
        '/quiet',
        '/large',
        ...times(1_000, (at) => `/few/child-${at}`),
      ]);
      await set(client, '/large', LARGE);
      await inParallel(count / MULTI_SIZE, 4, (batch) => createAll(client, batchOf(batch)));
    },
    read: (client) => get(client, '/quiet'),
    write: (client) => set(client, '/quiet', SMALL),
    async lock(client, name) {
      const link = client.zookeeper(1_000 * LOCK_SECONDS);
      await link.ask(OPCODE.create, REQUESTS.create, creation(`/${name}`, EPHEMERAL));
      return () => link.ask(OPCODE.exists, REQUESTS.watch, { path: `/${name}`, watch: false });
    },
    typical: { title: 'a list of 1,000 children', step: (client) => childrenOf(client, '/few') },
    floods: {
      lists: { loops: 200, connections: 50, step: list },
      'changing-lists': {
        loops: 51,
        step: (client, turn, loop) => (loop === 0 ? createAll(client, [`/many/new-${turn}`]) : list(client)),
      },
      counts: {
        loops: 200,
        connections: 50,
        step: (client) =>
          client.zookeeper().ask(OPCODE.getAllChildrenNumber, REQUESTS.path, { path: '/many' }),
      },
      'reading-multis': {
        loops: 20,
        step: (client) =>
          client.zookeeper().ask(
            OPCODE.multiRead,
            multiOf(OPCODE.getChildren, REQUESTS.watch),
            times(10, () => ({ path: '/many', watch: false })),
          ),
      },
      'stalled-gets': {
        loops: 8_000,
        connections: 400,
        stalls: true,
        step: (client) => get(client, '/large'),
      },
      'small-sets': {
        loops: 2_000,
        connections: 20,
        step: (client, turn) => set(client, childOf(turn), SMALL),
      },
      'writing-multis': {
        loops: 50,
        step: (client, turn) =>
          client.zookeeper().ask(
            OPCODE.multi,
            multiOf(OPCODE.setData, REQUESTS.setData),
            batchOf(turn).map((path) => ({ path, data: SMALL, version: -1 })),
          ),
      },
      'large-sets': { loops: 100, step: (client) => set(client, '/large', LARGE) },
    },
  };
}
