/** Long ranges: the response is that of the state machine, but read in small pieces. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { type TableMessage, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import type { Failure, PageQuery, PageResult } from '@synod/coordination';
import { RANGE_PIECE_RECORDS_MAX } from '@synod/coordination/recipes/limits.ts';
import type { Completion, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import fc from 'fast-check';
import { etcdCalls } from '../../../src/capabilities/keys/etcd-calls.ts';
import { decodeRangeRequest, rangeQueryOf } from '../../../src/capabilities/keys/messages/range.ts';
import { call, type FakeUnaryCall, NO_ACCOUNTS, OPTIONS, type Setup } from './fake-calls.ts';
import { LocalService } from './local-service.ts';

/** Records how many records each piece read. */
class CountingService extends LocalService {
  readonly pieces: number[] = [];
  /** Called before each piece is read. */
  onPage: (() => void) | undefined;

  override page(
    query: PageQuery,
    linearizable: boolean,
    completion: Completion<PageResult | Failure | ServiceFailure>,
  ): void {
    this.onPage?.();
    super.page(query, linearizable, {
      complete: (result) => {
        if (result.kind === 'page') this.pieces.push(result.records.length);
        completion.complete(result);
      },
    });
  }
}

interface Filled extends Setup {
  readonly service: CountingService;
}

const nameOf = (at: number): Buffer => Buffer.from(`k${String(at).padStart(5, '0')}`);
const ALL = { key: Buffer.from('k'), range_end: Buffer.from('l') };

/** Keys of different ages and versions, with gaps where some were deleted. */
function filled(count: number): Filled {
  const service = new CountingService();
  const setup = { service, protocol: etcdCalls(service, OPTIONS, NO_ACCOUNTS) };
  const put = (at: number, value: string): unknown =>
    call(setup, 'KV/Put', ['etcdserverpb.PutRequest', { key: nameOf(at), value: Buffer.from(value) }]);
  for (let at = 0; at < count; at++) put((at * 7) % count, `v${(at * 13) % 50}`);
  for (let at = 0; at < count; at += 5) put(at, 'again');
  const gap = { key: nameOf(Math.floor(count / 2)), range_end: nameOf(Math.floor(count / 2) + 40) };
  call(setup, 'KV/DeleteRange', ['etcdserverpb.DeleteRangeRequest', gap]);
  return setup;
}

const ask = (setup: Setup, fields: TableMessage): FakeUnaryCall =>
  call(setup, 'KV/Range', ['etcdserverpb.RangeRequest', fields]);

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function answered(asked: FakeUnaryCall): Promise<FakeUnaryCall> {
  while (asked.answers.length === 0) await turn();
  return asked;
}

/** Keys, values, `more` and the count, from the call and from the state machine. */
async function bothAnswers(setup: Filled, fields: TableMessage): Promise<readonly [unknown, unknown]> {
  const answer = (await answered(ask(setup, fields))).decoded('etcdserverpb.RangeResponse');
  const reader = new ProtobufReader();
  reader.open(tableEncode('etcdserverpb.RangeRequest', fields));
  const query = rangeQueryOf(decodeRangeRequest(reader));
  reader.close();
  const whole = setup.service.machine.range(query);
  assert.ok(whole.kind === 'range');
  const kvs = (answer['kvs'] as readonly TableMessage[] | undefined) ?? [];
  const text = (bytes: unknown): string => Buffer.from((bytes as Uint8Array | undefined) ?? []).toString();
  return [
    {
      revision: (answer['header'] as TableMessage)['revision'],
      records: kvs.map(({ key, value, mod_revision }) => [text(key), text(value), mod_revision]),
      more: answer['more'] === true,
      count: Number(answer['count'] ?? 0),
    },
    {
      revision: BigInt(whole.revision),
      records: whole.records.map((record) => [record.key, text(record.value), BigInt(record.modRevision)]),
      more: whole.more,
      count: whole.count,
    },
  ];
}

const KEYS = 2_600;
const shared = filled(KEYS);
const REVISION_MAX = shared.service.machine.revision;

test('with any options, the response is that of the state machine', async () => {
  const revisions = fc.bigInt({ min: 0n, max: BigInt(REVISION_MAX) });
  const rarely = <Value>(arbitrary: fc.Arbitrary<Value>): fc.Arbitrary<Value | undefined> =>
    fc.option(arbitrary, { nil: undefined, freq: 3 });
  const anyRange = fc.record({
    key: fc.nat(KEYS).map(nameOf),
    range_end: fc.oneof(fc.nat(KEYS).map(nameOf), fc.constant(Buffer.from('\0'))),
    limit: rarely(fc.oneof(fc.bigInt(1n, 3_000n), fc.constantFrom(200n, 201n, 1_200n, BigInt(KEYS)))),
    revision: rarely(revisions),
    sort_order: rarely(fc.bigInt(0n, 2n)),
    sort_target: rarely(fc.bigInt(0n, 4n)),
    keys_only: rarely(fc.boolean()),
    count_only: rarely(fc.boolean()),
    min_mod_revision: rarely(revisions),
    max_create_revision: rarely(revisions),
  });
  await fc.assert(
    fc.asyncProperty(anyRange, async (drawn) => {
      const fields = Object.fromEntries(Object.entries(drawn).filter(([, value]) => value !== undefined));
      const [told, expected] = await bothAnswers(shared, fields as TableMessage);
      assert.deepEqual(told, expected);
    }),
    { numRuns: 150 },
  );
});

test('no piece is longer than its limit, and other work is done in between', async () => {
  const setup = filled(4_000);
  const asked = ask(setup, { ...ALL, sort_target: 4n });
  const pieces: number[] = [];
  let turns = 0;
  for (; asked.answers.length === 0; turns++) {
    pieces.push(setup.service.pieces.length);
    await turn();
  }
  assert.ok(turns >= 5, `${turns} turns`);
  for (let at = 1; at < pieces.length; at++)
    assert.ok(pieces[at]! - pieces[at - 1]! <= 1, 'at most one piece a turn');
  assert.ok(Math.max(...setup.service.pieces) <= RANGE_PIECE_RECORDS_MAX);
});

test('C6 all records are of one revision, despite writes in between', async () => {
  const setup = filled(KEYS);
  const [, before] = await bothAnswers(setup, ALL);
  const asked = ask(setup, ALL);
  assert.equal(asked.answers.length, 0);
  call(setup, 'KV/DeleteRange', ['etcdserverpb.DeleteRangeRequest', ALL]);
  const answer = (await answered(asked)).decoded('etcdserverpb.RangeResponse');
  const { revision, records } = before as { readonly revision: bigint; readonly records: readonly unknown[] };
  assert.equal((answer['header'] as TableMessage)['revision'], revision);
  assert.equal((answer['kvs'] as readonly unknown[]).length, records.length);
});

function compactTo(setup: Filled, revision: number): void {
  call(setup, 'KV/Compact', ['etcdserverpb.CompactionRequest', { revision: BigInt(revision) }]);
}

test('if the present revision is compacted meanwhile, the range is read again', async () => {
  const setup = filled(KEYS);
  const asked = ask(setup, ALL);
  const extra = { key: Buffer.from('k99999'), value: Buffer.from('new') };
  call(setup, 'KV/Put', ['etcdserverpb.PutRequest', extra]);
  compactTo(setup, setup.service.machine.revision);
  const answer = (await answered(asked)).decoded('etcdserverpb.RangeResponse');
  assert.equal((answer['header'] as TableMessage)['revision'], BigInt(setup.service.machine.revision));
  assert.deepEqual((answer['kvs'] as readonly TableMessage[]).at(-1)?.['key'], extra.key);
});

test('after several compactions the client is told to try again', async () => {
  const setup = filled(KEYS);
  setup.service.onPage = () => {
    call(setup, 'KV/Put', ['etcdserverpb.PutRequest', { key: Buffer.from('other') }]);
    compactTo(setup, setup.service.machine.revision);
  };
  assert.match((await answered(ask(setup, ALL))).answer, /^14 .*try again later/);
});

test('if a past revision is compacted meanwhile, the call fails with etcd’s error', async () => {
  const setup = filled(KEYS);
  const asked = ask(setup, { ...ALL, revision: BigInt(KEYS) });
  compactTo(setup, setup.service.machine.revision);
  assert.equal((await answered(asked)).answer, '11 etcdserver: mvcc: required revision has been compacted');
});

test('nothing more is read for a disconnected client', async () => {
  const setup = filled(KEYS);
  const asked = ask(setup, ALL);
  asked.ended();
  for (let at = 0; at < 10; at++) await turn();
  assert.equal(setup.service.pieces.length, 1);
  assert.equal(asked.answers.length, 0);
});
