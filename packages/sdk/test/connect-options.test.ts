/** What `connect()` makes of its arguments. Nothing here opens a connection, so no mistake can reach the default endpoint. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { settingsOf } from '../src/connect-options.ts';
import { InvalidError } from '../src/index.ts';

function endpoints(...given: readonly unknown[]): readonly string[] {
  return settingsOf(given).endpoints.map(({ text }) => text);
}

test('only a call that leaves out `endpoints` uses the default endpoint', () => {
  assert.deepEqual(endpoints(), ['http://127.0.0.1:2379']);
  assert.deepEqual(endpoints({ timeoutMs: 1 }), ['http://127.0.0.1:2379']);
  assert.deepEqual(endpoints('a:1, b:2'), ['a:1', 'b:2']);
  assert.deepEqual(endpoints({ endpoints: ['a:1', 'b:2'] }), ['a:1', 'b:2']);
  const mistakes: readonly (readonly [given: unknown, message: RegExp])[] = [
    [undefined, /^`endpoints` is undefined\. Name at least one member/],
    [null, /^`endpoints` is null/],
    ['', /^`endpoints` is empty/],
    [[], /^`endpoints` is empty/],
    [[undefined], /^`endpoints` has an element that is undefined/],
    [5, /^`endpoints` is of type number/],
    ['http://', /'http:\/\/' is not an endpoint/],
    ['https://ann:secret@a:1', /^(?!.*secret).*`user: /],
    ['a:1,', /'' is not an endpoint/],
  ];
  for (const [given, message] of mistakes)
    for (const argument of [given, { endpoints: given }])
      assert.throws(
        () => endpoints(argument),
        (error) => error instanceof InvalidError && message.test(error.message),
        String(message),
      );
});

test('options that do not exist are refused, such as those of other clients', () => {
  assert.throws(() => settingsOf([{ hosts: 'a:1' }]), {
    name: 'InvalidError',
    message:
      'connect() has no option `hosts`. Its options are endpoints, user, tls, timeoutMs, prefix, waitMs, onConnection, signal.',
  });
});

test('a limit or a certificate that cannot be used is refused', () => {
  for (const timeoutMs of [0, Number.NaN, Number.POSITIVE_INFINITY])
    assert.throws(() => settingsOf([{ endpoints: 'a:1', timeoutMs }]), /`timeoutMs` is/);
  assert.throws(
    () => settingsOf([{ endpoints: 'a:1', tls: { ca: '/no/such/file' } }]),
    /`tls\.ca` cannot be read/,
  );
  assert.throws(() => settingsOf([{ endpoints: 'a:1', tls: { cert: 'a' } }]), /Give both/);
});

test('new connections use a renewed certificate', (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-tls-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const file = join(directory, 'cert.pem');
  writeFileSync(file, 'old');
  const { tls } = settingsOf([{ endpoints: 'a:1', tls: { cert: file, key: '-----BEGIN KEY-----' } }]);
  assert.equal(String(tls.certificate), 'old');
  writeFileSync(file, 'new');
  assert.equal(String(tls.certificate), 'new');
  rmSync(file);
  assert.equal(String(tls.certificate), 'new');
  assert.equal(String(tls.key), '-----BEGIN KEY-----');
});
