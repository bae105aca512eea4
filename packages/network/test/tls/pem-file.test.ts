/** Certificates and keys as editors and shells save them. */
import assert from 'node:assert/strict';
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import { pemOf, pemProblem } from '../../src/tls/pem-file.ts';

const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const PEM = privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;

test('reads UTF-16 as PowerShell writes it, a byte-order mark, and every kind of line end', () => {
  const utf16 = Buffer.from(`\ufeff${PEM}`, 'utf16le');
  for (const bytes of [utf16, Buffer.from(`\ufeff${PEM}`), Buffer.from(PEM.replaceAll('\n', '\r'))]) {
    assert.equal(pemOf(bytes).toString(), PEM);
    assert.ok(createPrivateKey(pemOf(bytes)).equals(privateKey));
  }
});

test('anything that is not PEM stays as it is: a list in DER, a secret', () => {
  const secret = Buffer.from([0xff, 0xfe, 1, 2, 3]);
  assert.equal(pemOf(secret), secret);
});

test('says what is missing in a file', () => {
  assert.equal(pemProblem(Buffer.from(PEM), 'key'), undefined);
  assert.equal(pemProblem(Buffer.from(PEM), 'certificate'), 'has no certificate in PEM');
  assert.equal(pemProblem(Buffer.alloc(0), 'key'), 'has no private key in PEM');
  const encrypted = privateKey.export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-256-cbc',
    passphrase: 'x',
  });
  assert.match(
    pemProblem(Buffer.from(encrypted), 'key')!,
    /^is encrypted, .* write a copy without one .*-out OTHER_FILE/,
  );
});
