/** S10: whatever a command holds, applying it never throws, and the state can be stored and opened. Past a limit it is refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fileLimits from '@synod/coordination/files/model/limits.ts';
import { filesModule } from '@synod/coordination/files/state/files-module.ts';
import * as keyLimits from '@synod/coordination/limits.ts';
import * as queueLimits from '@synod/coordination/queues/limits.ts';
import { QueueStore } from '@synod/coordination/queues/queue-store.ts';
import { TTL_MS_MAX } from '@synod/coordination/tree/tree-commands.ts';
import { byEffort } from '../effort.ts';
import { LARGEST_FILES } from './drawn-commands.ts';
import { ALL_MODULES, isRefusal, ModuleRun, Replica } from './module-run.ts';

const SEEDS = byEffort({ short: 8, long: 60 });
const ENTRIES = 400;

const around = (limits) => [...new Set(limits)].flatMap((limit) => [limit - 1, limit, limit + 1]);
const LIMITS = Object.entries({ ...keyLimits, ...queueLimits, ...fileLimits, TTL_MS_MAX })
  .filter(([name]) => /_(MAX|MIN)$/.test(name))
  .map(([, limit]) => limit);
const NUMBERS = [
  around(LIMITS),
  around([1, 2 ** 8, 2 ** 16, 2 ** 31, 2 ** 32, 2 ** 48, 2 ** 52]),
  around([2 ** 53 - 2]),
];
const TEXT_LENGTHS = around([1, 2 ** 8, fileLimits.KEY_BYTES_MAX, 2 ** 11, 2 ** 16]);
const LIST_LENGTHS = [0, 2, 9, ...around([fileLimits.REMOVALS_MAX])];

function exaggerated(value, draw) {
  if (typeof value === 'number') return draw.pick(draw.pick(NUMBERS));
  if (typeof value === 'string') {
    const length = draw.pick(TEXT_LENGTHS);
    return value.slice(0, length).padEnd(length, draw.of('x', 'x', '/x', '/', '\0', '\xff'));
  }
  if (value instanceof Uint8Array) return new Uint8Array(draw.pick(TEXT_LENGTHS));
  return Array.from({ length: draw.pick(LIST_LENGTHS) }, () => draw.pick(value));
}

/** Every number, text and list in a command, as its holder and its name there. */
function* placesIn(holder) {
  for (const [name, value] of Object.entries(holder)) {
    const isPlain = typeof value !== 'object' || value instanceof Uint8Array;
    if (value === undefined || value === null || typeof value === 'boolean' || /^(module|kind)$/.test(name))
      continue;
    if (isPlain || Array.isArray(value)) yield [holder, name];
    if (!isPlain) yield* placesIn(value);
  }
}

function drawExtreme(run: ModuleRun) {
  for (;;) {
    const command = structuredClone(run.drawCommand());
    const places = [...placesIn(command)];
    if (places.length === 0) continue;
    const [holder, name] = run.draw.pick(places);
    holder[name] = exaggerated(holder[name], run.draw);
    // A state of a later version is rightly refused when it is opened.
    if (command.module === 'versions' && command.version > ALL_MODULES.version) continue;
    try {
      return { command, body: run.encode(command) };
    } catch {
      // No member can propose what the format cannot hold.
    }
  }
}

/** By module: whether a command is past a limit of the state. The others have their limits in the protocols. */
const IS_PAST_LIMIT = {
  keyspace: ({ kind, revision }, machine) => kind === 'compact' && revision > machine.revision,
  leases: ({ kind, ttlSeconds }) => kind === 'grant' && ttlSeconds > keyLimits.LEASE_TTL_SECONDS_MAX,
  sessions: ({ leaseSeconds }) => leaseSeconds > keyLimits.LEASE_TTL_SECONDS_MAX,
  members: ({ kind, isLearner, learnersMax }) => kind === 'add' && isLearner && learnersMax === 0,
  queues: ({ kind, demand, receipts }) =>
    kind === 'hide' &&
    demand === 'held' &&
    receipts.every(({ hiddenMs }) => hiddenMs > queueLimits.HIDDEN_MS_MAX),
  files: ({ kind, input }) =>
    input.body?.size > fileLimits.FILE_BYTES_MAX ||
    (kind === 'put' && input.key.length > fileLimits.KEY_BYTES_MAX) ||
    (kind === 'putPart' && input.number > fileLimits.PARTS_MAX) ||
    (kind === 'remove' && input.files.length > fileLimits.REMOVALS_MAX),
};

function tryLimits(run: ModuleRun): void {
  const { machine } = run.steady;
  const probability = run.draw.of(0.05, 0.3);
  run.explain(() => {
    while (run.log.length < ENTRIES) {
      const { command, body } = run.draw.chance(probability)
        ? drawExtreme(run)
        : { command: run.drawCommand() };
      const isPast = IS_PAST_LIMIT[command.module]?.(command, machine);
      const result = run.commit(command, body);
      assert.ok(!isPast || isRefusal(result), 'a command past a limit is refused');
      if (run.draw.chance(0.3)) run.steady.persist();
    }
    const opened = new Replica();
    opened.restore(run.steady);
    assert.equal(opened.machine.stateHash(), machine.stateHash());
  });
}

function search(module: string, seeds = SEEDS): void {
  for (let seed = 0; seed < seeds; seed++) tryLimits(new ModuleRun(module, seed));
}

for (const { name } of ALL_MODULES.list)
  test(`${name}: commands at and beyond the limits never throw`, () => search(name));

test('files: copies of the largest files fill a bucket up to its limit', () => {
  const run = new ModuleRun('files', 1, LARGEST_FILES);
  tryLimits(run);
  const { bytes } = run.steady.machine.state(filesModule).answer('bucket', { bucket: 'plain' }, 0);
  assert.ok(bytes > fileLimits.BUCKET_BYTES_MAX / 2 && bytes < fileLimits.BUCKET_BYTES_MAX, `${bytes} bytes`);
});

test('finds a planted bug: queue time can pass 2^53', (context) => {
  const { tick } = QueueStore.prototype;
  context.mock.method(QueueStore.prototype, 'tick', function (command) {
    return tick.call(this, { ...command, elapsedMs: 1000 * command.elapsedMs });
  });
  assert.throws(() => search('queues', 100), /a varint is a safe integer/);
});

test('catalogue: a node without a name can have a check', () => {
  const run = new ModuleRun('catalogue', 1);
  const node = { name: '', id: '', address: '', member: '1'.repeat(16) };
  run.commit({ module: 'catalogue', kind: 'change', steps: [{ kind: 'setNode', node }] });
  assert.ok(!isRefusal(run.commit({ module: 'catalogue', kind: 'assign', epoch: 1, silent: [node.member] })));
});
