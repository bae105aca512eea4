/** Batches that change keys and the catalogue together. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BatchOperation, type CatalogueStep, catalogueModule, NO_SESSION } from '@synod/coordination';
import { setCheck, setNode, setService } from '../catalogue/catalogue-facts.ts';
import { lock, put, SessionMachine } from '../sessions/session-machine.ts';

function succeeds(subject: SessionMachine, operations: BatchOperation[], steps: CatalogueStep[]): boolean {
  const catalogue = steps.map((step) => ({ step, read: undefined }));
  const [result] = subject.run({ module: 'batches', kind: 'run', operations, catalogue, knownDelays: 0 });
  assert.ok(result?.kind === 'batch');
  return result.succeeded;
}

test('a failure on either side leaves both sides as they were', () => {
  const subject = SessionMachine.ready();
  const catalogue = subject.machine.state(catalogueModule);
  assert.equal(succeeds(subject, [put('k', 1, 7)], [setNode('n')]), false);
  assert.equal(succeeds(subject, [put('k')], [setNode('n'), setService('other', 's')]), false);
  assert.deepEqual([subject.record('k'), catalogue.nodes()], [undefined, []]);
  assert.equal(succeeds(subject, [put('k')], [setNode('n')]), true);
  assert.equal(subject.record('k')?.version, 1);
  assert.ok(catalogue.indexes.nodes > 1, 'clients were told 1 while the catalogue was empty');
});

const LOSSES: readonly CatalogueStep[] = [
  { kind: 'removeNode', node: 'n' },
  setCheck('n', 'up', { status: 'critical' }),
];

for (const atEnd of ['unlock', 'delete'] as const)
  for (const loss of LOSSES)
    test(`a batch that writes keys and ends their holder changes each once: ${atEnd}, ${loss.kind}`, () => {
      const subject = SessionMachine.ready();
      succeeds(subject, [], [setNode('n'), setCheck('n', 'up')]);
      // Names count in any case.
      const session = subject.created({ node: 'N', nodeChecks: ['UP'], atEnd, lockDelayNs: 1 });
      subject.batch(lock('held', session), put('taken'), lock('written', session));
      const delayed: string[] = [];
      subject.sessions.listenForLockDelays((keys) => delayed.push(...keys));

      assert.equal(succeeds(subject, [lock('taken', session), put('written', 2)], [loss]), true);
      const names = ['held', 'taken', 'written'];
      const last = subject.outputs.findLast((output) => output.kind === 'events');
      assert.deepEqual(last?.events.map(({ record }) => record.key).sort(), names);
      assert.deepEqual(delayed.sort(), names);
      assert.equal(subject.sessions.has(session), false);
      for (const name of names) {
        const record = subject.record(name);
        assert.deepEqual(
          [record === undefined, record?.lock?.session ?? NO_SESSION],
          [atEnd === 'delete', NO_SESSION],
        );
      }
    });
