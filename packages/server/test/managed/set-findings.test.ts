/** What the leader of a set tells `synod health`. set.long.test.ts has the findings that need no Kubernetes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { firstSettings, switched } from '../../src/member/managed/cluster-settings.ts';
import { leadersFindings } from '../../src/member/managed/set/set-findings.ts';

function findings(served: string[], ofChart: string[], statefulSet: object | undefined): string {
  const settings = switched(CAPABILITIES, firstSettings(CAPABILITIES), served, true);
  const parts = {
    set: { statefulSet },
    home: { record: { setup: { settings } } },
    given: { sources: { capabilities: CAPABILITIES } },
    withOptions: (base: typeof settings) => switched(CAPABILITIES, base, ofChart, true),
  };
  return JSON.stringify([...leadersFindings(parts as never, [], 0)]);
}

test('health names the capabilities that the chart’s Service leaves out', () => {
  assert.match(
    findings(['queues', 'files'], ['files'], {}),
    /serves queues, for which the Service has no port/,
  );
  assert.equal(findings(['files'], ['queues', 'files'], {}), '[]');
  assert.equal(findings(['queues'], [], undefined), '[]');
});
