/** Compares the key index with a sorted list, with enough keys that blocks are split and removed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { BLOCK_ENTRIES_MAX } from '../../../src/keyspace/block-tree.ts';
import { KeyIndex } from '../../../src/keyspace/key-index.ts';
import { ALL_AFTER, type Key, type KeySpan, key } from '../../../src/state/values.ts';

const KEYS = 3000;
const keyAt = (at: number): Key => key(`k${String(at).padStart(5, '0')}`);
const first = { from: key('\0'), to: ALL_AFTER };

/** The keys of a span. Also checks their count. */
function found(index: KeyIndex, span: KeySpan): Key[] {
  const entries = [...index.entries(span)];
  const alive = entries.filter((entry) => entry.isAlive);
  assert.equal(index.countLive(span), alive.length);
  assert.deepEqual(
    [...index.liveEntries(span)].map(({ key }) => key),
    alive.map(({ key }) => key),
  );
  return entries.map((entry) => entry.key);
}

/** Every key once, in an order given by the step, which is coprime to the number of keys. */
function filled(step: number): KeyIndex {
  const index = new KeyIndex();
  for (let i = 0; i < KEYS; i++) index.change(keyAt((i * step) % KEYS), i + 2, 0, 1, i + 2);
  return index;
}

function compact(index: KeyIndex, revision: number): void {
  for (let left = index.withHistoryCount; left > 0; left--)
    index.compactNext(index.nextToCompact().unreachableCount(revision));
}

function remove(index: KeyIndex, at: number): void {
  index.change(keyAt(at), KEYS + 2, 0, 0, 0);
  compact(index, KEYS + 3);
}

function expected(gone: (at: number) => boolean, from = 0, to = KEYS): Key[] {
  return Array.from({ length: KEYS }, (_, at) => at)
    .filter((at) => at >= from && at < to && !gone(at))
    .map(keyAt);
}

for (const { order, step } of [
  { order: 'ascending', step: 1 },
  { order: 'descending', step: KEYS - 1 },
  { order: 'scattered', step: 1511 },
])
  test(`keys that come ${order} are all found, in order, in every span`, () => {
    const index = filled(step);
    assert.equal(index.size, KEYS);
    assert.deepEqual(
      found(index, first),
      expected(() => false),
    );
    const at = fc.nat({ max: KEYS });
    fc.assert(
      fc.property(at, at, (from, to) =>
        assert.deepEqual(
          found(index, { from: keyAt(from), to: keyAt(to) }),
          expected(() => false, from, to),
        ),
      ),
      { seed: 1, numRuns: 50 },
    );
  });

test('removed keys are in no span, even if whole blocks are removed, and can be added again', () => {
  const index = filled(1511);
  const gone = (at: number): boolean => (at >= 500 && at < 1800) || at % 7 === 0;
  for (let at = 0; at < KEYS; at++) if (gone(at)) remove(index, at);
  assert.deepEqual(found(index, first), expected(gone));
  assert.equal(index.size, expected(gone).length);
  assert.deepEqual(found(index, { from: keyAt(900), to: keyAt(1900) }), expected(gone, 900, 1900));
  for (let at = 0; at < KEYS; at++) if (gone(at)) index.change(keyAt(at), KEYS + at, 0, 1, KEYS + at);
  assert.deepEqual(
    found(index, first),
    expected(() => false),
  );
});

test('counts of spans are right after deletions and new puts', () => {
  const index = filled(1511);
  const at = fc.nat({ max: KEYS });
  let revision = KEYS + 2;
  fc.assert(
    fc.property(at, at, fc.boolean(), (from, to, isPut) => {
      for (let i = from; i < to; i += 3) index.change(keyAt(i), revision++, 0, isPut ? 1 : 0, isPut ? 1 : 0);
      found(index, { from: keyAt(to >>> 1), to: keyAt(from + 700) });
      found(index, first);
    }),
    { seed: 2, numRuns: 50 },
  );
  assert.equal(index.countLive(first), index.liveCount);
});

test('counts, entries and last changes of every revision are those of a plain list of changes', () => {
  const at = fc.nat({ max: KEYS });
  const kind = fc.constantFrom('put', 'put', 'delete', 'deleteAll', 'deleteEach', 'compact');
  const step = fc.record({ kind, from: at, length: at, stride: fc.constantFrom(1, 1, 3, 200) });
  const read = fc.record({
    from: at,
    to: fc.option(at),
    back: fc.nat(4),
    entriesMax: fc.constantFrom(1, 300),
  });
  const rounds = fc.array(fc.tuple(step, fc.array(read, { minLength: 4 })), { minLength: 25, maxLength: 25 });
  const keys = expected(() => false);
  fc.assert(
    fc.property(rounds, (rounds) => {
      const index = new KeyIndex();
      /** By revision: the keys that existed. */
      const states = [new Set<Key>()];
      const changedAt = new Map<Key, number>();
      let compacted = 0;
      for (const [{ kind, from, length, stride }, reads] of rounds) {
        const [revision, alive] = [states.length, new Set(states.at(-1))];
        const chosen = keys
          .slice(from, from + length)
          .filter(
            (name, at) => (kind === 'deleteAll' || at % stride === 0) && (kind === 'put' || alive.has(name)),
          );
        if (kind === 'compact') {
          compacted = Math.max(compacted, revision - 1 - (from % 2));
          for (const _ of index.entries(first));
          compact(index, compacted);
        } else {
          if (kind === 'deleteAll')
            index.deleteAll({ from: keyAt(from), to: keyAt(from + length) }, revision, 0);
          else if (kind === 'deleteEach') index.deleteEach(chosen, revision, 0);
          else for (const name of chosen) index.change(name, revision, 0, Number(kind === 'put'), 0);
          for (const name of chosen) {
            alive[kind === 'put' ? 'add' : 'delete'](name);
            changedAt.set(name, revision);
          }
        }
        states.push(alive);
        for (const { from, to, back, entriesMax } of reads) {
          const span = { from: keyAt(from), to: to === null ? ALL_AFTER : keyAt(to) };
          const within = keys.slice(from, to ?? KEYS);
          const past = Math.max(compacted, revision - back);
          const existed = within.filter((name) => states[past]!.has(name));
          assert.equal(countInSteps(index, span, past, entriesMax), existed.length);
          const entries = [...index.entriesAt(span, past)].filter((entry) => entry.wasAliveAt(past));
          assert.equal(entries.map((entry) => entry.key).join(), existed.join());
          const known = within.filter((name) => alive.has(name) || (changedAt.get(name) ?? -1) >= compacted);
          const last = Math.max(0, ...known.map((name) => changedAt.get(name)!));
          const found = index.lastChange(span, compacted);
          assert.deepEqual([found > 0, Math.max(found, compacted)], [last > 0, Math.max(last, compacted)]);
        }
      }
    }),
    { seed: 4, numRuns: 25 },
  );
});

function countInSteps(index: KeyIndex, span: KeySpan, revision: number, entriesMax: number): number {
  const { count, examined, next } = index.countAt(span, revision, entriesMax);
  assert.ok(examined <= entriesMax + 2 * BLOCK_ENTRIES_MAX);
  assert.ok(next === undefined || next > span.from, 'every step gets on');
  return next === undefined
    ? count
    : count + countInSteps(index, { ...span, from: next }, revision, entriesMax);
}

test('an index without keys can be used again', () => {
  const index = filled(1);
  for (let at = KEYS - 1; at >= 0; at--) remove(index, at);
  assert.deepEqual(found(index, first), []);
  index.change(keyAt(5), 9, 0, 1, 9);
  assert.deepEqual(found(index, first), [keyAt(5)]);
});

test('keys of any bytes and length keep their order and their changes, while their memory is used again', () => {
  const anyKey = fc
    .tuple(
      fc.constantFrom(1, 3, 4, 20_000),
      fc.string({ unit: fc.constantFrom('\0', '\x80', '\xff'), maxLength: 3 }),
    )
    .map(([length, end]) => key('\xf0'.repeat(length) + end));
  const step = fc.tuple(anyKey, fc.constantFrom(0, 0, 1, 2, 5, 900), fc.option(fc.nat(1_000), { freq: 2 }));
  fc.assert(
    fc.property(fc.array(step, { minLength: 150, maxLength: 150 }), (steps) => {
      const index = new KeyIndex();
      const model = new Map<Key, { revision: number; sub: number; version: number }[]>();
      let revision = 2 ** 40;
      for (const [name, puts, compactedBack] of steps) {
        const changes = model.get(name) ?? [];
        model.set(name, changes);
        for (let version = Math.min(1, puts); version <= puts; version++) {
          changes.push({ revision: ++revision, sub: puts, version });
          index.change(name, revision, puts, version, 0);
        }
        if (compactedBack === null) continue;
        const compacted = revision - compactedBack;
        compact(index, compacted);
        for (const [other, kept] of model) {
          while (kept.length > 1 && kept[1]!.revision <= compacted) kept.shift();
          if (kept[0]!.version === 0 && kept[0]!.revision < compacted) kept.shift();
          if (kept.length === 0) model.delete(other);
        }
      }
      assert.deepEqual(found(index, first), [...model.keys()].sort());
      for (const [name, changes] of model) {
        const entry = index.get(name)!;
        assert.deepEqual(
          Array.from({ length: entry.changeCount }, (_, at) => entry.changeNumbered(at)),
          changes,
        );
      }
    }),
    { seed: 3, numRuns: 20 },
  );
});
