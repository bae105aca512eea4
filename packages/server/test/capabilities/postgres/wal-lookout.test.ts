/** The lookout, on WAL buffers that the test fills as PostgreSQL does (docs/internals/spec/postgres.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNLOGGED_IDS_MAX } from '@synod/coordination/postgres/limits.ts';
import { lsnOfPosition, WalLookout } from '../../../src/capabilities/postgres/replication/wal-lookout.ts';

const MANAGER = {
  xlog: 0,
  commit: 1,
  heap: 10,
  btree: 11,
  sequence: 15,
  generic: 20,
  message: 21,
  custom: 128,
};
const SEGMENT_DATA_BYTES = 2048 * 8168 - 16;

/** Begins shortly before the end of a segment, and beyond 4 GiB. */
function server() {
  const buffers = Buffer.alloc(4 * 8192);
  const page = (lsn: number) => buffers.subarray(lsn % buffers.length).subarray(0, 8192);
  const state = { next: 300 * SEGMENT_DATA_BYTES - 20_000, last: 0, haveSlotsChanged: false };
  const lookout = new WalLookout({
    reserved: () => ({ ...state }),
    page,
    haveSlotsChanged: () => state.haveSlotsChanged,
  });
  /** Returns the end of the record. */
  const insert = (manager: number, { length = 61, id = 700, isCopied = true } = {}): number => {
    const record = Buffer.alloc(Math.ceil(length / 8) * 8);
    record.writeUInt32LE(length);
    record.writeUInt32LE(id, 4);
    record.writeBigUInt64LE(BigInt(lsnOfPosition(state.last)), 8);
    record[17] = manager;
    state.last = state.next;
    for (const byte of record) {
      const lsn = lsnOfPosition(state.next++);
      const pageLsn = lsn - (lsn % 8192);
      buffers.writeBigUInt64LE(BigInt(pageLsn), (pageLsn % buffers.length) + 8);
      buffers[lsn % buffers.length] = isCopied ? byte : 0;
    }
    return lsnOfPosition(state.next - 1) + 1;
  };
  for (const _ of ['position', 'id']) assert.equal(insert(MANAGER.heap), lookout.look());
  return { lookout, insert, state };
}

test('positions leave out the headers of pages and segments', () => {
  const positions = [0, 8151, 8152, SEGMENT_DATA_BYTES - 1, SEGMENT_DATA_BYTES];
  assert.deepEqual(positions.map(lsnOfPosition), [40, 8191, 8216, 2 ** 24 - 1, 2 ** 24 + 40]);
});

test('PG14 only changes of rows and indexes go unseen, wherever their headers lie', () => {
  const { lookout, insert } = server();
  for (let length = 24; length < 150; length++)
    for (const [name, manager] of Object.entries(MANAGER)) {
      const end = insert(manager, { length });
      insert(MANAGER.heap, { length: 24 });
      assert.equal(lookout.look(), name === 'heap' || name === 'btree' ? 0 : end, name);
      assert.equal(lookout.look(), 0);
    }
});

test('PG14 WAL that is not copied yet, or is overwritten, counts as revealed', () => {
  const { lookout, insert } = server();
  insert(MANAGER.heap, { isCopied: false });
  assert.equal(insert(MANAGER.commit), lookout.look());
  insert(MANAGER.commit);
  assert.equal(insert(MANAGER.heap, { length: 40_000 }), lookout.look());
});

test('PG14 open transactions do not use more ids than the next primary skips', () => {
  const { lookout, insert } = server();
  insert(MANAGER.heap, { id: 699 + UNLOGGED_IDS_MAX });
  assert.equal(lookout.look(), 0);
  assert.equal(insert(MANAGER.heap, { id: 700 + UNLOGGED_IDS_MAX }), lookout.look());
});

test('PG11 PG14 a change of the slots needs a probe', () => {
  const { lookout, state } = server();
  state.haveSlotsChanged = true;
  assert.equal(lookout.look(), Number.POSITIVE_INFINITY);
});
