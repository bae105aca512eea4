/**
 * Makes the sequential children of a copied znode go on with the numbers of the original. Servers number them by the children that
 * were ever created there, which no client can set. So children are created and deleted again until the count is right.
 */
import { OPEN_ACL, type ZnodeStat } from '@synod/coordination/tree/znode.ts';
import type { Format } from '../records/jute.ts';
import { OPCODE } from '../records/opcodes.ts';
import { MULTI_HEADER, REPLIES, REQUESTS } from '../records/records.ts';
import { RequestRefused, type ZooKeeperClient } from './zookeeper-client.ts';

/** Children in one request, which must not be above the limit of a frame. */
const CHILDREN_A_REQUEST = 400;

/** @returns false if the server refuses it */
export async function raiseSequence(
  client: ZooKeeperClient,
  parent: string,
  creations: number,
): Promise<boolean> {
  try {
    const { stat } = await client.request(
      OPCODE.exists,
      [REQUESTS.watch, { path: parent, watch: false }],
      REPLIES.stat,
    );
    let missing = creations - creationsOf(stat);
    for (; missing > 0; missing -= CHILDREN_A_REQUEST) {
      const count = Math.min(missing, CHILDREN_A_REQUEST);
      if (!(await client.request(OPCODE.multi, [CREATIONS, { parent, count }], SUCCESS))) return false;
    }
    return true;
  } catch (error) {
    if (error instanceof RequestRefused) return false;
    throw error;
  }
}

/** Children that were ever created. `cversion` counts deletions too, and wraps at 32 bits. */
export function creationsOf({ cversion, childCount }: ZnodeStat): number {
  return (cversion + childCount) >>> 1;
}

/** A multi that creates a child and deletes it again, `count` times. */
const CREATIONS: Format<{ readonly parent: string; readonly count: number }> = {
  read: () => {
    throw new Error('only servers read it');
  },
  write(writer, { parent, count }) {
    const path = `${parent === '/' ? '' : parent}/synod-import`;
    for (let at = 0; at < count; at++) {
      MULTI_HEADER.write(writer, { type: OPCODE.create, done: false, err: -1 });
      REQUESTS.create.write(writer, { path, data: null, acl: OPEN_ACL, flags: 0 });
      MULTI_HEADER.write(writer, { type: OPCODE.delete, done: false, err: -1 });
      REQUESTS.version.write(writer, { path, version: -1 });
    }
    MULTI_HEADER.write(writer, { type: -1, done: true, err: -1 });
  },
};

/** Whether a multi succeeded: otherwise even its first result is an error. */
const SUCCESS: Format<boolean> = {
  read: (reader) => MULTI_HEADER.read(reader).type !== -1,
  write: () => {},
};
