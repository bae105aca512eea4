/** The settings of autopilot. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { needsRestart } from '@synod/coordination/control/managed/rolling-settings.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { checkSetting } from '../../src/member/managed/cluster-settings.ts';

test('the settings of autopilot are checked, and restart no member', () => {
  for (const [name, text] of [
    ['voters', '0'],
    ['voters', '8'],
    ['voters', 'three'],
    ['autopilot', 'maybe'],
    ['autopilot-dead-after', '1s'],
  ] as const) {
    assert.throws(() => checkSetting(CAPABILITIES, name, text), new RegExp(name));
    assert.equal(needsRestart({}, { [name]: text }), false);
  }
});
