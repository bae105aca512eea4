/** The flags of the dashboard. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accepted, refused } from './read.ts';

const LISTEN = '--listen-dashboard-urls http://127.0.0.1:2384';

test('the dashboard is off by default, and only reads unless more is allowed', () => {
  assert.equal(accepted('--name m1').dashboard, undefined);
  assert.deepEqual(accepted(LISTEN).dashboard?.allowed, []);
  const { dashboard } = accepted(`${LISTEN} --dashboard-allow edit,backup --dashboard-hosts Ops.Test`);
  assert.deepEqual([dashboard?.allowed, dashboard?.hosts], [['edit', 'backup'], ['ops.test']]);
});

test('wrong values are refused with what is right', () => {
  assert.match(refused(`${LISTEN} --dashboard-allow write`).message, /edit and backup/);
  assert.match(refused(`${LISTEN} --dashboard-hosts ops.test:80`).message, /without scheme, port/);
  assert.match(refused(LISTEN.replace('http', 'https')).message, /--cert-file/);
});
