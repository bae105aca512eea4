/** Batches: each operation sees the effects of those before it, and all or none take effect. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ALL_AFTER,
  type BatchOperation,
  decodeCommands,
  encodeCommands,
  key,
  leaseId,
  NO_FLAGS,
  NO_SESSION,
  putCommand,
  type SessionId,
} from '@synod/coordination';
import fc from 'fast-check';
import { lock, put, remove, SessionMachine, unlock } from '../sessions/session-machine.ts';

const EVERYTHING = { from: key(''), to: ALL_AFTER };

test('a key that a batch writes twice changes once', () => {
  const subject = SessionMachine.ready();
  const outcomes = subject.batch(put('k', 1), put('k', 2), {
    kind: 'get',
    key: key('k'),
    mayBeAbsent: false,
  });
  const [, , got] = outcomes;
  assert.deepEqual(got?.kind === 'done' && got.records[0]?.value, Uint8Array.of(2));
  const events = subject.outputs.findLast((output) => output.kind === 'events');
  assert.equal(events?.kind === 'events' && events.events.length, 1);
  assert.equal(subject.record('k')?.version, 1);
});

test('a write that changes nothing makes no revision', () => {
  const subject = SessionMachine.ready();
  subject.batch(put('k'));
  const { revision } = subject.machine;
  subject.batch(put('k'));
  assert.equal(subject.machine.revision, revision);
  subject.batch({ ...put('k'), flags: '2ddccbc058a50c18' } as BatchOperation);
  assert.equal(subject.machine.revision, revision + 1, 'other flags are a change');
  assert.equal(subject.record('k')?.lock?.flags, '2ddccbc058a50c18');
});

test('a write takes a key from its lease, even with the same value', () => {
  const subject = SessionMachine.ready();
  const lease = leaseId('00000000000000aa');
  subject.run({ module: 'leases', kind: 'grant', id: lease, ttlSeconds: 9 });
  subject.run(putCommand(key('k'), Uint8Array.of(1), { lease }));
  subject.batch(put('k', 1));
  subject.run({ module: 'leases', kind: 'revoke', id: lease, cause: 'asked' });
  assert.notEqual(subject.record('k'), undefined);
});

test('every operation says why it failed, and nothing is changed', () => {
  const subject = SessionMachine.ready();
  const id = subject.created();
  subject.batch(put('k'), lock('locked', id));
  const { revision } = subject.machine;
  const other = subject.created();
  assert.deepEqual(
    subject.codes(
      put('new'),
      put('k', 2, 1),
      put('k', 2, 0),
      remove('k', 1),
      remove('absent', 1),
      lock('locked', other),
      unlock('k', id),
      { kind: 'get', key: key('absent'), mayBeAbsent: false },
      { kind: 'get', key: key('absent'), mayBeAbsent: true },
      { kind: 'checkRevision', key: key('k'), revision: 1 },
      { kind: 'checkHolder', key: key('locked'), session: other },
      { kind: 'checkHolder', key: key('locked'), session: id },
      { kind: 'checkAbsent', key: key('new') },
    ),
    [
      'done',
      'revisionDiffers',
      'revisionDiffers',
      'revisionDiffers',
      'done',
      'lockedByOther',
      'notHolder',
      'keyAbsent',
      'done',
      'revisionDiffers',
      'holderDiffers',
      'done',
      'keyExists',
    ],
  );
  assert.equal(subject.machine.revision, revision);
  assert.equal(subject.record('new'), undefined);
});

/** The keys as a map, changed in the plainest way. */
type Model = Map<string, { value: number; session: SessionId }>;

function runOnModel(model: Model, operation: BatchOperation): readonly string[] | 'refused' {
  const name = 'key' in operation ? operation.key : '';
  const found = model.get(name);
  switch (operation.kind) {
    case 'put':
      model.set(name, { value: operation.value[0]!, session: found?.session ?? NO_SESSION });
      return [name];
    case 'lock':
      if (found !== undefined && found.session !== NO_SESSION && found.session !== operation.session)
        return 'refused';
      model.set(name, { value: operation.value[0]!, session: operation.session });
      return [name];
    case 'delete':
      model.delete(name);
      return [];
    case 'deleteAll':
      model.clear();
      return [];
    case 'getAll':
      return [...model.keys()].sort();
    default:
      throw new Error(`the model has no ${operation.kind}`);
  }
}

test('C3 random batches do what their operations do one after the other, or nothing', () => {
  const name = fc.constantFrom('a', 'b', 'c', 'd');
  const value = fc.integer({ min: 1, max: 3 });
  const step = fc.oneof(
    fc.record({ kind: fc.constant('put' as const), name, value }),
    fc.record({ kind: fc.constant('lock' as const), name, value, holder: fc.constantFrom(0, 1) }),
    fc.record({ kind: fc.constant('delete' as const), name }),
    fc.record({ kind: fc.constantFrom('deleteAll' as const, 'getAll' as const) }),
  );
  fc.assert(
    fc.property(fc.array(fc.array(step, { minLength: 1, maxLength: 6 }), { maxLength: 12 }), (batches) => {
      const subject = SessionMachine.ready(undefined, { keysATurn: 2, bytesATurn: 100 });
      const holders = [subject.created(), subject.created()];
      let model: Model = new Map();
      for (const steps of batches) {
        const operations = steps.map((one): BatchOperation => {
          if (one.kind === 'put') return put(one.name, one.value);
          if (one.kind === 'lock') return lock(one.name, holders[one.holder]!, one.value);
          return one.kind === 'delete' ? remove(one.name) : { kind: one.kind, spans: [EVERYTHING] };
        });
        const next: Model = new Map([...model].map(([at, found]) => [at, { ...found }]));
        const expected = operations.map((operation) => runOnModel(next, operation));
        const outcomes = subject.batch(...operations);
        assert.deepEqual(
          outcomes.map((outcome) =>
            outcome.kind === 'done' ? outcome.records.map((record) => record.key) : 'refused',
          ),
          expected,
        );
        if (!expected.includes('refused')) model = next;
        const kept = [
          ...subject.machine.history.eventsFrom(subject.machine.revision, {
            rowsMax: 100,
            bytesMax: 1000,
            changesMax: 100,
          }).revisions,
        ].flatMap(({ events }) => events.map(({ record }) => record.key));
        assert.equal(new Set(kept).size, kept.length, 'one event for each key');
        for (const at of ['a', 'b', 'c', 'd']) {
          const record = subject.record(at);
          assert.deepEqual(
            record === undefined
              ? undefined
              : { value: record.value[0], session: record.lock?.session ?? NO_SESSION },
            model.get(at),
          );
        }
      }
    }),
    { numRuns: 100 },
  );
});

test('every operation survives encoding', () => {
  const content = { key: key('k\xff'), value: Uint8Array.of(0, 255), flags: 'e0f69a2baa414de0' };
  const session = '0123456789abcdef'.repeat(2) as SessionId;
  const operations: readonly BatchOperation[] = [
    { kind: 'put', ...content, expectedRevision: undefined },
    { kind: 'put', ...content, expectedRevision: 0 },
    { kind: 'lock', ...content, session },
    { kind: 'unlock', ...content, session },
    { kind: 'delete', key: content.key, expectedRevision: 7 },
    { kind: 'deleteAll', spans: [EVERYTHING] },
    { kind: 'get', key: content.key, mayBeAbsent: true },
    { kind: 'getAll', spans: [{ from: key('a'), to: undefined }] },
    { kind: 'checkRevision', key: content.key, revision: 3 },
    { kind: 'checkHolder', key: content.key, session: NO_SESSION },
    { kind: 'checkHolder', key: content.key, session },
    { kind: 'checkAbsent', key: content.key },
  ];
  const command = { module: 'batches', kind: 'run', operations, knownDelays: 5 } as const;
  assert.deepEqual(decodeCommands(encodeCommands([command])), [command]);
  assert.equal(NO_FLAGS.length, 16);
});
