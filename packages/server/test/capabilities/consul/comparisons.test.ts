/** A restore and the copy of the SDK's instances compare the whole catalogue. Both do it in steps, with the state of one moment. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyRecord } from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import {
  setCheck,
  setNode,
  setService,
} from '../../../../coordination/test/consul/catalogue/catalogue-facts.ts';
import { CatalogueUnderTest } from '../../../../coordination/test/consul/catalogue/catalogue-under-test.ts';
import { differences } from '../../../src/capabilities/consul/catalogue/sdk-instances.ts';
import { stepsTo } from '../../../src/capabilities/consul/moving/snapshot-restore.ts';
import type { ReadSteps } from '../../../src/host/read-in-steps.ts';

const NAMES = Array.from({ length: 20 }, (_, at) => `n${at}`);

/** Calls `meanwhile` after the first step. */
function resultOf<Result>(steps: ReadSteps<Result>, stepsMin: number, meanwhile: () => void): Result {
  for (let count = 0; ; count++) {
    const step = steps.next();
    if (count === 0) meanwhile();
    if (step.done !== true) continue;
    assert.ok(count >= stepsMin, `only ${count} steps`);
    return step.value;
  }
}

test('a restore removes what its snapshot lacks, and then registers the rest', () => {
  const world = new CatalogueUnderTest();
  world.change(
    ...NAMES.map((name) => setNode(name)),
    setNode('old'),
    setService('n1', 's'),
    setCheck('n1', 'c'),
  );
  const nodes = new Map(NAMES.map((name) => [name, [setNode(name)]]));
  const steps = resultOf(stepsTo(nodes, world.catalogue), 2 * NAMES.length, () =>
    world.change(setService('n9', 'later')),
  );
  assert.deepEqual(steps, [
    { kind: 'removeCheck', node: 'n1', id: 'c' },
    { kind: 'removeService', node: 'n1', id: 's' },
    { kind: 'removeNode', node: 'old' },
    ...NAMES.map((name) => setNode(name)),
  ]);
});

test("a look at the SDK's keys removes no later copy, and is void if users change during it", () => {
  const world = new CatalogueUnderTest();
  const records = NAMES.map((name) => {
    const value = Buffer.from(JSON.stringify({ Addr: `${name}:80` }));
    return { key: `services/api/${name}`, value, lease: '7' } as unknown as KeyRecord;
  });
  const look = () => differences(world.catalogue, world.subject.machine.state(authModule), [{ records }]);
  const found = resultOf(look(), 2 * NAMES.length, () =>
    world.change(setNode('synod-sdk-later'), setService('synod-sdk-later', 'api')),
  );
  assert.deepEqual(
    found?.changes.map(([first]) => first!.kind),
    NAMES.map(() => 'setNode'),
  );
  const addRole = () => world.subject.run({ module: 'auth', kind: 'addRole', role: 'new' });
  assert.equal(resultOf(look(), NAMES.length, addRole), undefined);
});
