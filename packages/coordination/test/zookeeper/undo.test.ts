/** The timeline, and the undo of a subtree from the tree's history. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ZnodeOperation } from '../../src/tree/tree-commands.ts';
import { treeModule } from '../../src/tree/tree-module.ts';
import { OPEN_ACL, zkSessionId } from '../../src/tree/znode.ts';
import { LIFETIME } from '../../src/tree/znode-table.ts';
import {
  pastSubtree,
  presentSubtree,
  type ReadTree,
  treeDifferences,
  treePage,
} from '../../src/undo/tree-undo.ts';
import { UNDO_VERSION, type UndoResult, undoModule } from '../../src/undo/undo-module.ts';
import { MachineUnderTest } from '../machine/machine-under-test.ts';

const session = zkSessionId('1'.repeat(16));
const ORIGIN = { session, attachment: 1, timeMs: 1, identities: [], enforcesQuotas: false };
const OTHER_ACL = [...OPEN_ACL, { scheme: 'ip', id: '127.0.0.1', permissions: 1 }];
const EPHEMERAL = { lifetime: { kind: 'ephemeral' } };

class Subject extends MachineUnderTest {
  constructor() {
    super();
    this.run({ module: 'versions', kind: 'raise', version: UNDO_VERSION });
    this.run({ module: 'tree', kind: 'createSession', session, password: 'p'.repeat(16), timeoutMs: 1 });
  }

  get tree() {
    return this.machine.state(treeModule);
  }

  edit(kind: ZnodeOperation['kind'], path: string, more = {}): void {
    const data = Uint8Array.of(this.tree.zxid);
    const operation = {
      kind,
      path,
      data,
      acl: OPEN_ACL,
      version: -1,
      lifetime: { kind: 'persistent' },
      isSequential: false,
      ...more,
    } as ZnodeOperation;
    this.run({ module: 'tree', kind: 'write', ...ORIGIN, operation });
  }

  mark(timeMs?: number, historyBytesMax = 1e6): number {
    this.run({ module: 'undo', kind: 'mark', timeMs, historyBytesMax });
    return this.tree.zxid;
  }

  /** Resolves to the paths that were left. */
  async undo(path: string, zxid: number, meanwhile = () => {}): Promise<readonly string[]> {
    const read: ReadTree = async (query) => treePage(this.tree, query)!;
    const seen = this.mark();
    const now = await presentSubtree(read, path);
    const past = await pastSubtree(read, { path, zxid }, now);
    const changes = [...treeDifferences(path, { past, now }, seen)].flatMap(({ effect, write }) =>
      effect === 'keep' ? [] : write,
    );
    meanwhile();
    return (this.run({ module: 'undo', kind: 'revertTree', timeMs: 1, changes })[0] as UndoResult).left;
  }

  content(paths: RegExp): string[] {
    return [...this.tree.images(0)]
      .flatMap(([, { path, data, acl, lifetime }]) =>
        paths.test(path)
          ? `${path} ${data} ${acl.length}${lifetime === LIFETIME.ephemeral ? ' ephemeral' : ''}`
          : [],
      )
      .sort();
  }
}

test('UN1 a subtree goes back to any checkpoint, also to one before an undo, and its neighbours stay', async () => {
  let seed = 1;
  const pick = <Item>(items: readonly Item[]): Item => {
    seed = (seed * 48_271) % 2_147_483_647;
    return items[seed % items.length]!;
  };
  const subject = new Subject();
  const [inside, outside] = [/^\/a(\/|$)/, /^\/a[^/]/];
  const moments: [number, string[]][] = [];
  for (let round = 0; round < 150; round++) {
    for (let step = 0; step < 12; step++)
      subject.edit(
        pick(['create', 'delete', 'setData', 'setAcl'] as const),
        pick(['/a', '/a/b', '/a/b/c', '/a/b-c', '/ab', '/a-']),
        { acl: pick([OPEN_ACL, OTHER_ACL]) },
      );
    if (round % 20 === 0) subject.moveByImage(1_000);
    moments.push([subject.mark(), subject.content(inside)]);
    const [[zxid, content], beside] = [pick(moments), subject.content(outside)];
    assert.deepEqual(await subject.undo('/a', zxid), []);
    assert.deepEqual([subject.content(inside), subject.content(outside)], [content, beside]);
  }
});

test('UN2 a znode that is written after the plan is left', async () => {
  const subject = new Subject();
  const paths = ['/acl', '/again', '/data', '/gone'];
  for (const path of paths) subject.edit('create', path);
  const zxid = subject.mark();
  for (const path of paths) subject.edit(path === '/gone' ? 'delete' : 'setData', path);
  const left = await subject.undo('/', zxid, () => {
    subject.edit('setAcl', '/acl', { acl: OTHER_ACL });
    subject.edit('delete', '/again');
    subject.edit('create', '/again');
    subject.edit('setData', '/data');
    subject.edit('create', '/gone');
  });
  assert.deepEqual(left, paths);
});

test('UN3 no ephemeral znode comes back, and a live one stays with its parents', async () => {
  const subject = new Subject();
  subject.edit('create', '/old', EPHEMERAL);
  subject.edit('create', '/taken');
  const zxid = subject.mark();
  for (const path of ['/old', '/taken']) subject.edit('delete', path);
  for (const path of ['/new', '/new/locks']) subject.edit('create', path);
  for (const path of ['/taken', '/new/locks/1']) subject.edit('create', path, EPHEMERAL);
  const before = subject.content(/./);
  assert.deepEqual(await subject.undo('/', zxid), []);
  assert.deepEqual(subject.content(/./), before);
});

test('missing ancestors come back, and no sequential name is given twice', async () => {
  const subject = new Subject();
  for (const path of ['/a', '/a/other', '/a/q']) subject.edit('create', path);
  for (const _ of [0, 1]) subject.edit('create', '/a/q/', { isSequential: true });
  subject.edit('delete', '/a/q/0000000000');
  const zxid = subject.mark();
  for (const path of ['/a/q/0000000001', '/a/q', '/a/other', '/a']) subject.edit('delete', path);
  await subject.undo('/a/q', zxid);
  subject.edit('create', '/a/q/', { isSequential: true });
  assert.deepEqual(subject.tree.childNames('/a'), ['q']);
  assert.deepEqual(subject.tree.childNames('/a/q').map(Number).sort(), [1, 3]);
});

test('UN4 the history is bounded, and offers no checkpoint of which it lacks a part', () => {
  const subject = new Subject();
  const has = (zxid: number): boolean => treePage(subject.tree, { path: '/', zxid }) !== undefined;
  const large = { data: new Uint8Array(1_000) };
  const paths = ['/a', '/b', '/c', '/d'];
  for (const path of paths) subject.edit('create', path, large);
  const marks = paths.map((path) => {
    subject.edit('setData', path, large);
    return subject.mark(1, 2_500);
  });
  assert.deepEqual(marks.map(has), [false, true, true, true]);
  for (const path of paths) subject.edit('delete', path);
  assert.ok(!marks.some(has));
  assert.ok(has(subject.mark()) && !marks.some(has));
});

test('UN5 the timeline stays small, and nearly as exact after a mark from a clock that is years ahead', () => {
  const subject = new Subject();
  for (let second = 0; second < 6_000; second++) subject.mark(second === 5_120 ? 1e12 : 1_000 * second, 0);
  subject.moveByImage(1_000);
  const timeline = subject.machine.state(undoModule);
  const errorAt = (timeMs: number): number =>
    timeMs - timeline.newestMark((mark) => mark.timeMs <= timeMs)!.timeMs;
  assert.equal(errorAt(5_900_000), 0);
  for (const timeMs of [100_000, 3_000_000, 5_100_000]) assert.ok(errorAt(timeMs) < 60_000);
  let count = 0;
  timeline.newestMark(() => ++count < 0);
  assert.ok(count < 2_000, `${count} marks`);
});
