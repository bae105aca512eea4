/** A read costs what it returns. These rows read the state of a machine, without a member around it. */
import assert from 'node:assert/strict';
import {
  type Command,
  type KeySpan,
  key,
  putCommand,
  type RangeQuery,
  rangeQuery,
} from '@synod/coordination';
import { PageReader, rangeSteps } from '@synod/coordination/recipes/range-reading.ts';
import { MachineUnderTest } from '../../../coordination/test/machine/machine-under-test.ts';
import { QUEUES, QueueMachine } from '../../../coordination/test/queues/queue-machine.ts';
import { TreeClient, TreeUnderTest } from '../../../coordination/test/zookeeper/tree-client.ts';
import { bucket, LoneState } from '../../../simulator/test/files/lone-state.ts';
import type { CostRow, Meter } from '../row.ts';

const KEYS = 4_000;
const PAGE = 100;
/** Reads at different places even out where the blocks of the index end. */
const READS = 20;
const LISTED: KeySpan = { from: key('pods/'), to: key('pods0') };

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const padded = (at: number): string => String(at).padStart(8, '0');
const keyAt = (at: number) => key(`pods/${padded(at)}`);
const put = (name: string) => putCommand(key(name), new Uint8Array(1));
const remove = (from: number, to: number): Command => ({
  module: 'keyspace',
  kind: 'deleteRange',
  span: { from: keyAt(from), to: keyAt(to) },
  previous: false,
});

class Keys extends MachineUnderTest {
  constructor(count: number) {
    super();
    this.putAll(numbers(count).map(keyAt));
  }

  putAll(names: readonly string[]): void {
    for (let at = 0; at < names.length; at += 1_000) {
      const success = names.slice(at, at + 1_000).map(put);
      this.run({ module: 'keyspace', kind: 'transaction', compares: [], success, failure: [] });
    }
  }

  /** As a member answers a range. @returns the number of records, and the count */
  range(span: KeySpan, options: Partial<RangeQuery>): [records: number, count: number] {
    const query = rangeQuery(span, options);
    const pages = new PageReader(
      { page: (page, _, { complete }) => complete(this.machine.page(page)) },
      query.revision,
      2 ** 20,
    );
    const steps = rangeSteps(pages, query);
    for (let records = 0; ; ) {
      const { done, value } = steps.next();
      if (done === true) return [records + value.records.length, value.count];
      if (typeof value === 'object') records += value.length;
    }
  }
}

function repeat(meter: Meter, read: (at: number) => void): Promise<void> {
  return meter.steps(() => numbers(READS).forEach(read), READS);
}

/** Counts the pages after the first. */
function pageRow(of: string, write: (keys: Keys, n: number) => void): CostRow {
  return {
    name: 'keys: a page of a list at its first revision',
    of,
    n: KEYS,
    async run(n, meter) {
      const keys = new Keys(n);
      const options = { limit: PAGE, revision: keys.machine.revision };
      write(keys, n);
      keys.range(LISTED, options);
      await repeat(meter, (at) =>
        assert.deepEqual(keys.range({ ...LISTED, from: keyAt(at * PAGE) }, options), [PAGE, n - at * PAGE]),
      );
    },
  };
}

const KEY_ROWS: readonly CostRow[] = [
  pageRow('keys, after one other write', (keys) => keys.run(put('other'))),
  pageRow('keys that were created and deleted among them since', (keys, n) => {
    keys.putAll(numbers(n / 20).map((at) => `${keyAt(20 * at)}-new`));
    for (const at of numbers(n / 50)) keys.run(remove(50 * at, 50 * at + 1));
  }),
  {
    name: 'keys: a page in descending order',
    of: 'keys',
    n: KEYS,
    async run(n, meter) {
      const keys = new Keys(n);
      const options = { limit: PAGE, sort: { target: 'key', order: 'descending' } } as const;
      await repeat(meter, (at) =>
        assert.deepEqual(keys.range({ ...LISTED, to: keyAt(n - at * PAGE) }, options), [PAGE, n - at * PAGE]),
      );
    },
  },
  {
    name: 'keys: a count',
    of: 'keys',
    n: KEYS,
    async run(n, meter) {
      const keys = new Keys(n);
      await repeat(meter, (at) =>
        assert.deepEqual(keys.range({ ...LISTED, from: keyAt(7 * at) }, { countOnly: true }), [
          0,
          n - 7 * at,
        ]),
      );
    },
  },
  {
    name: 'keys: the first key of a prefix, alone and in a transaction',
    of: 'deleted keys before it',
    n: KEYS,
    async run(n, meter) {
      const keys = new Keys(n + 200);
      keys.run(remove(0, n));
      const options = { limit: 1, revision: keys.machine.revision };
      keys.run(put('other'));
      await repeat(meter, () => {
        assert.deepEqual(keys.range(LISTED, options), [1, 200]);
        assert.partialDeepStrictEqual(keys.machine.range(rangeQuery(LISTED, options)), { count: 200 });
      });
    },
  },
  {
    name: 'keys: a key at an earlier revision',
    of: 'its versions',
    n: 500,
    async run(n, meter) {
      const keys = new Keys(0);
      for (const _ of numbers(n)) keys.run(put('a'));
      await repeat(meter, (at) =>
        assert.deepEqual(keys.range({ from: key('a'), to: undefined }, { revision: 2 + at }), [1, 1]),
      );
    },
  },
];

function receiveRow(of: string, isOrdered: boolean, fill: (queue: QueueMachine, n: number) => void): CostRow {
  return {
    name: 'queues: a receive',
    of,
    n: 500,
    async run(n, meter) {
      const queue = new QueueMachine({ isOrdered });
      fill(queue, n);
      for (const at of numbers(READS)) queue.send({ strand: isOrdered ? 2 + at : 0 });
      await repeat(meter, () => assert.equal(queue.take(1_000).length, 1));
    },
  };
}

const QUEUE_ROWS: readonly CostRow[] = [
  receiveRow('delayed messages', false, (queue, count) => queue.send({ delayMs: 1_000 }, { count })),
  receiveRow('messages in flight', false, (queue, count) => {
    queue.send({}, { count });
    for (const _ of numbers(count)) queue.take(1_000);
  }),
  receiveRow('messages of a blocked group', true, (queue, count) => {
    queue.send({ strand: 1 }, { count });
    queue.take(1_000);
  }),
  {
    name: 'queues: a peek',
    of: 'deleted messages before it',
    n: 320,
    async run(n, meter) {
      const queue = new QueueMachine();
      queue.send({}, { count: n + 10 });
      for (const _ of numbers(n))
        queue.run({ ...QUEUES, kind: 'settle', demand: 'any', receipts: queue.take(1_000) });
      const peek = () => assert.equal(queue.store.parts.get(1)!.shelf.list(0, 10).length, 10);
      peek();
      await repeat(meter, peek);
    },
  },
];

const CHILDREN_ROW: CostRow = {
  name: 'ZooKeeper: the children of a znode',
  of: 'deleted children and grandchildren',
  n: 300,
  async run(n, meter) {
    const client = new TreeClient(new TreeUnderTest());
    for (const path of ['/a', '/a/b', ...numbers(n).flatMap((at) => [`/a/${at}`, `/a/b/${at}`])])
      client.create(path);
    for (const at of numbers(n)) client.do({ kind: 'delete', path: `/a/${at}`, version: -1 });
    await repeat(meter, () => assert.deepEqual(client.world.tree.childNames('/a'), ['b']));
  },
};

/** `fill` is called N times. Each listing has two entries. */
function listingRow(
  kind: 'listSome' | 'versions' | 'uploads',
  { of, delimiter }: { readonly of: string; readonly delimiter?: string },
  fill: (files: LoneState, name: string) => void,
): CostRow {
  return {
    name: `files: a listing of ${kind === 'listSome' ? 'names' : kind}`,
    of,
    n: 100,
    async run(n, meter) {
      const files = new LoneState();
      files.auditInterval = Number.POSITIVE_INFINITY;
      files.change('configureBucket', { bucket, versioning: 'enabled' });
      for (const at of numbers(n)) fill(files, padded(at));
      for (const name of ['y', 'z']) files.put(name);
      const list = () =>
        assert.equal(files.ask(kind, { bucket, prefix: '', delimiter, limit: 2 }).entries.length, 2);
      list();
      await repeat(meter, list);
    },
  };
}

const FILE_ROWS: readonly CostRow[] = [
  {
    name: 'files: the next step of a listing, after a write',
    of: 'files in the trash',
    n: 100,
    async run(n, meter) {
      const files = new LoneState();
      files.auditInterval = Number.POSITIVE_INFINITY;
      const trash = numbers(n).map((at) => ({ key: `b${at}` }));
      for (const { key } of [{ key: 'a' }, { key: 'b' }, ...trash, { key: 'c' }]) files.put(key);
      files.change('remove', { bucket, files: trash });
      const question = { bucket, prefix: '', limit: 3 };
      const { resume } = files.ask('listSome', { ...question, rowsMax: 1 });
      files.put('other');
      await repeat(meter, () =>
        assert.equal(files.ask('listSome', { ...question, resume }).entries.length, 2),
      );
    },
  },
  listingRow('listSome', { of: 'files in a folder', delimiter: '/' }, (files, name) =>
    files.put(`a/${name}`),
  ),
  listingRow('listSome', { of: 'files behind another delimiter', delimiter: '-' }, (files, name) =>
    files.put(`a-${name}`),
  ),
  listingRow('listSome', { of: 'delete markers' }, (files, name) => {
    files.put(name);
    files.change('remove', { bucket, files: [{ key: name }] });
  }),
  listingRow('versions', { of: 'versions in a folder', delimiter: '/' }, (files) => files.put('a/b')),
  listingRow('uploads', { of: 'uploads' }, (files, name) =>
    files.change('beginUpload', { bucket, key: name, attributes: {} }),
  ),
];

export const ROWS: readonly CostRow[] = [...KEY_ROWS, ...QUEUE_ROWS, CHILDREN_ROW, ...FILE_ROWS];
