/** RM7 under seeds: graphs with sharing, cycles, classes and every supported type. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import { classTableOf } from '../src/values/classes.ts';
import { Digester } from '../src/values/digest.ts';
import { decodeValue, encodeValue, ValueDecoder, ValueEncoder } from '../src/values/encoding.ts';
import { fingerprintOf, UNKNOWN } from '../src/values/fingerprint.ts';
import { copyResult } from '../src/values/results.ts';
import { isObject, type ValueLoss } from '../src/values/shapes.ts';

class Plain {}
class Refusal extends Error {}
class Sealed {
  #content: object;
  constructor(content = {}) {
    this.#content = content;
  }
  content = () => this.#content;
  static fill(sealed: Sealed, content: object) {
    sealed.#content = content;
  }
}
class Money {
  readonly #cents: number;
  constructor(cents: number) {
    this.#cents = cents;
  }
  get cents() {
    return this.#cents;
  }
}

const classes = classTableOf({
  Plain,
  Refusal,
  Sealed: {
    type: Sealed,
    save: (sealed: Sealed) => sealed.content(),
    create: () => new Sealed(),
    fill: Sealed.fill,
  },
  Money: { type: Money, save: ({ cents }: Money) => cents, load: (cents: number) => new Money(cents) },
});
const rules = { classes, onLoss: ({ what }: ValueLoss) => assert.fail(what) };

const LEAVES: readonly ((n: number) => unknown)[] = [
  (n) => n,
  (n) => -n - 0.5,
  (n) => BigInt(n) ** 9n,
  (n) => `é\ud800${'x'.repeat(n)}`,
  (n) => new Date(n),
  (n) => new RegExp(`a{${n}}`, 'g'),
  (n) => Buffer.of(n, 1),
  (n) => Float64Array.of(n),
  (n) => Uint8Array.of(n, 2, 3).buffer,
  (n) => new DataView(Uint8Array.of(n).buffer),
  (n) => new Money(n),
  (n) => [n, null, undefined, true, false, Number.NaN, -0],
];
const CONTAINERS: readonly (() => object)[] = [
  () => [],
  () => ({}),
  () => Object.create(null),
  () => new Map(),
  () => new Set(),
  () => new Plain(),
  () => new Sealed(),
  () => new Refusal('no'),
  () => new RangeError('no'),
];

/** Each node has a leaf, and refers to other nodes by their numbers. */
type Plan = { container: number; leaf: number; seed: number; targets: number[] }[];

function planOf(random: SeededRandom): Plan {
  const size = random.whole(1, 40);
  const hasCycles = random.below(2) === 0;
  const later = (at: number) => (hasCycles ? random.below(size) : random.whole(at + 1, size - 1));
  return Array.from({ length: size }, (_, at) => ({
    container: random.below(CONTAINERS.length),
    leaf: random.below(LEAVES.length),
    seed: random.below(100),
    // A set would merge two references to one node, but not those to its copies.
    targets: at === size - 1 && !hasCycles ? [] : [...new Set([(at + 1) % size, later(at), later(at)])],
  }));
}

/** With `other`, each node exists twice, a reference goes to either copy, and keys are added in reverse. */
function build(plan: Plan, other?: SeededRandom): object {
  const copies = [0, 1].map(() => plan.map(({ container }) => CONTAINERS[container]!()));
  for (const nodes of copies)
    for (const [at, { leaf, seed, targets }] of plan.entries()) {
      const node = nodes[at]!;
      const parts = [LEAVES[leaf]!(seed), ...targets.map((target) => copies[other?.below(2) ?? 0]![target])];
      const keyed = [...parts.entries()];
      for (const [key, part] of other === undefined ? keyed : keyed.reverse())
        if (node instanceof Map) node.set(key === 2 ? part : key, part);
        else if (node instanceof Set) node.add(part);
        else
          Reflect.set(
            node instanceof Sealed ? node.content() : node,
            Array.isArray(node) ? key : `k${key}`,
            part,
          );
    }
  return copies[0]![0]!;
}

function partsOf(value: object): unknown[] {
  if (value instanceof Map || value instanceof Set) return [...value.entries()].flat();
  if (value instanceof Sealed) return [value.content()];
  if (value instanceof Money) return [value.cents];
  return [...Object.entries(value).flat(), value instanceof Error && value.message];
}

/** The same classes, content and sharing, and no object in common. */
function assertCopy(original: unknown, copy: unknown): void {
  const twins = new Map<object, unknown>();
  const pairs = [[original, copy]];
  for (const [left, right] of pairs) {
    if (!isObject(left) || twins.has(left)) {
      assert.ok(Object.is(right, isObject(left) ? twins.get(left) : left));
      continue;
    }
    twins.set(left, right);
    assert.ok(left !== right && Object.getPrototypeOf(left) === Object.getPrototypeOf(right));
    if (ArrayBuffer.isView(left) || [Date, RegExp, ArrayBuffer].some((type) => left instanceof type))
      assert.deepEqual(right, left);
    const [lefts, rights] = [partsOf(left), partsOf(right as object)];
    assert.equal(rights.length, lefts.length);
    pairs.push(...lefts.map((part, at) => [part, rights[at]]));
  }
  assert.equal(new Set(twins.values()).size, twins.size);
}

function digestOf(value: unknown, pieceBytes = Number.POSITIVE_INFINITY): number {
  const digester = new Digester(value, rules);
  for (;;) {
    const digest = digester.next(pieceBytes);
    if (digest !== undefined) return digest;
  }
}

test('a graph comes back equal, equal graphs have one digest, and a changed one has another', () => {
  for (let seed = 1; seed <= 400; seed++) {
    const random = new SeededRandom(seed, 'graphs');
    const plan = planOf(random);
    const graph = build(plan);
    const encoder = new ValueEncoder(graph, rules);
    const decoder = new ValueDecoder(classes);
    while (!decoder.write(encoder.next(random.whole(1, 60))!));
    assertCopy(graph, decoder.value);
    assertCopy(graph, copyResult(graph, rules));

    const digest = digestOf(graph);
    const equal = build(plan, random);
    assert.equal(digestOf(decoder.value, random.whole(1, 60)), digest, `seed ${seed}`);
    assert.equal(digestOf(equal), digest, `seed ${seed}`);
    const fingerprints = new Set([graph, equal].map((value) => fingerprintOf(value, rules)));
    fingerprints.delete(UNKNOWN);
    assert.ok(fingerprints.size <= 1, `seed ${seed}`);

    const at = random.below(plan.length);
    const node = plan[at]!;
    assert.notEqual(digestOf(build(plan.with(at, { ...node, seed: 100 }))), digest, `seed ${seed}`);
    const stranger = plan.findIndex((_, target) => !node.targets.includes(target));
    if (stranger < 0 || node.targets.length < 2) continue;
    const moved = plan.with(at, { ...node, targets: node.targets.with(-1, stranger) });
    assert.notEqual(digestOf(build(moved)), digest, `seed ${seed}`);
  }
});

test('every walk takes an object apart a few times at most, however many paths lead to it', () => {
  const count = 5_000;
  let reads = 0;
  class Wrapped {
    readonly after: unknown[];
    constructor(after: unknown[]) {
      this.after = after;
    }
    toJSON() {
      reads++;
      return { after: this.after };
    }
  }
  const counted = (after: unknown[]) => ({
    get after() {
      reads++;
      return after;
    },
  });
  const lenient = { classes, onLoss: () => undefined };
  for (const make of [counted, (after: unknown[]) => new Wrapped(after)])
    for (const hasCycle of [false, true]) {
      const first: unknown[] = [];
      const tasks = [make(first)];
      while (tasks.length < count) tasks.push(make(tasks.slice(-2)));
      if (hasCycle) first.push(tasks.at(-1));
      const readsOf = (walk: (value: unknown) => unknown) => {
        reads = 0;
        walk(tasks.at(-1));
        return reads;
      };
      assert.equal(
        readsOf((value) => decodeValue(encodeValue(value, lenient))),
        count,
      );
      assert.equal(
        readsOf((value) => new Digester(value, lenient).next(Number.POSITIVE_INFINITY)),
        count,
      );
      assert.ok(readsOf((value) => fingerprintOf(value, lenient)) < 6 * count);
    }
});

test('the digest is a stored format', () => {
  assert.deepEqual(
    [1, 2, 3].map((seed) => digestOf(build(planOf(new SeededRandom(seed, 'graphs'))))),
    [1025977027, 690738470, 290261738],
  );
});
