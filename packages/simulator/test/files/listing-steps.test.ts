/** A page of a listing is read in steps, and the store may change between them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BlobKeeper } from '@synod/coordination/files/blobs/blob-keeper.ts';
import {
  ENDED_NAMES_MAX,
  LISTING_STEP_ROWS,
  PAGE_ATTRIBUTES_LENGTH_MAX,
} from '@synod/coordination/files/model/limits.ts';
import fc from 'fast-check';
import { bucket, LoneState, pair, unlessRefused } from './lone-state.ts';

const KEYS = Array.from({ length: 2 * LISTING_STEP_ROWS + 1 }, (_, at) => `${1000 + at}`);
const LAST = KEYS.at(-1)!;

function filled(attributes = {}): LoneState {
  const files = new LoneState();
  files.auditInterval = 1000;
  for (const key of KEYS) files.put(key, 'x', { attributes });
  return files;
}

async function listed(files: LoneState, afterFirstStep = () => {}): Promise<string[]> {
  let steps = 0;
  const ask = async (kind: 'listSome', question: never) => {
    if (++steps === 2) afterFirstStep();
    return files.ask(kind, question);
  };
  const life = { ports: { state: { ask, peek: ask } } };
  const keeper: BlobKeeper = Object.assign(Object.create(BlobKeeper.prototype), { life });
  const { entries } = await keeper.ask('list', { bucket, prefix: '', limit: 1000 });
  assert.ok(steps > 1);
  return entries.map(({ key }) => key);
}

test('a page shows the moment of its first step', async () => {
  const files = filled();
  const change = (): void => {
    files.change('remove', { bucket, files: [{ key: LAST }] });
    files.put('new');
  };
  assert.deepEqual(await listed(files, change), KEYS);
});

test('F13 a page shows that moment whatever is put, removed or moved between its steps', () => {
  const name = fc.constantFrom('a', 'b', 'c/a', 'c/b', 'c/d/a', 'e/a', 'f');
  const folder = fc.constantFrom('c/', 'c/d/', 'e/', 'g/');
  const change = fc.oneof(
    { weight: 3, arbitrary: name.map((key) => (files: LoneState) => void files.put(key)) },
    name.map((key) => (files: LoneState) => void files.change('remove', { bucket, files: [{ key }] })),
    fc.oneof(fc.tuple(name, name), fc.tuple(folder, folder)).map(
      ([from, to]) =>
        (files: LoneState) =>
          void files.change('move', pair(from, to)),
    ),
    fc.constant((files: LoneState) => files.state.load()),
  );
  const changes = fc.array(change, { minLength: 12, maxLength: 12 });
  fc.assert(
    fc.property(changes, changes, (before, meanwhile) => {
      const files = new LoneState();
      for (const act of before) unlessRefused(() => act(files));
      const question = { bucket, prefix: '', limit: 1000 };
      const whole = files.ask('listSome', question).entries;
      let page = files.ask('listSome', { ...question, rowsMax: 1 });
      const entries = [...page.entries];
      for (const left = [...meanwhile]; page.resume !== undefined; entries.push(...page.entries)) {
        for (const act of left.splice(0, 3)) unlessRefused(() => act(files));
        page = files.ask('listSome', { ...question, rowsMax: 1, resume: page.resume });
      }
      assert.deepEqual(entries, whole);
    }),
    { seed: 1, numRuns: 200 },
  );
});

test('a page shows that moment also if more names end than a member remembers', async () => {
  const files = filled();
  const change = (): void => {
    files.change('remove', { bucket, files: [{ key: LAST }] });
    for (let left = ENDED_NAMES_MAX + 1; left > 0; left--) files.put('new');
  };
  assert.deepEqual(await listed(files, change), KEYS);
});

test('a key stays in the page if it gets a new version, and the old one is erased', async () => {
  const files = filled();
  files.change('configureBucket', { bucket, versioning: 'enabled' });
  const { versionId } = files.put(LAST);
  const replace = (): void => {
    files.put(LAST);
    files.change('remove', { bucket, files: [{ key: LAST, versionId }] });
  };
  assert.deepEqual(await listed(files, replace), KEYS);
});

test('a page begins again if its moment goes with the trash', async () => {
  const files = filled();
  const empty = (): void => {
    files.change('remove', { bucket, files: [{ key: LAST }] });
    files.change('emptyTrash', { bucket, untilMs: ++files.nowMs });
  };
  assert.deepEqual(await listed(files, empty), KEYS.slice(0, -1));
});

test('the limit on attributes is for the whole page', async () => {
  const count = 1.5 * LISTING_STEP_ROWS;
  const keys = await listed(filled({ a: 'x'.repeat(PAGE_ATTRIBUTES_LENGTH_MAX / count) }));
  assert.equal(keys.length, count);
});
