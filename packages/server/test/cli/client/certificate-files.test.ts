/** The files of --cacert, --cert and --key: accepted formats and errors. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { selfSigned } from '@synod/network/test/tls/self-signed.ts';
import { issue, newAuthority } from '../../../src/member/managed/authority.ts';
import { readCertificateFiles } from '../../../src/terminal/commands/certificate-files.ts';

const directory = mkdtempSync(join(tmpdir(), 'synod-certificates-'));
after(() => rmSync(directory, { recursive: true }));

function file(name: string, contents: string | Uint8Array): string {
  const path = join(directory, name);
  writeFileSync(path, contents);
  return path;
}

const own = selfSigned();
const cert = file('cert.pem', own.certificate);
const key = file('key.pem', own.key);

test('accepts DER, and PEM with a byte-order mark, in UTF-16 and with any line ends', () => {
  const saved = (pem: string): readonly (string | Uint8Array)[] => [
    `\ufeff${pem}`,
    Buffer.from(`\ufeff${pem}`, 'utf16le'),
    pem.replaceAll('\n', '\r\n'),
    pem.replaceAll('\n', '\r'),
    `text before it\n${pem}`,
  ];
  const { raw } = new X509Certificate(own.certificate);
  for (const contents of [...saved(own.certificate), raw]) {
    const path = file('saved', contents);
    const texts = readCertificateFiles({ cacert: path, cert: path, key });
    assert.ok(new X509Certificate(texts.authorities!).raw.equals(raw));
  }
  const keyObject = createPrivateKey(own.key);
  const der = (type: 'pkcs8' | 'sec1') => keyObject.export({ format: 'der', type });
  for (const contents of [...saved(own.key), der('pkcs8'), der('sec1')]) {
    const texts = readCertificateFiles({ cacert: '', cert, key: file('saved', contents) });
    assert.ok(createPrivateKey(texts.key!).equals(keyObject));
  }
});

test('an unusable file is reported with its flag and a remedy', () => {
  const keyObject = createPrivateKey(own.key);
  const encrypted = keyObject.export({
    format: 'pem',
    type: 'pkcs8',
    cipher: 'aes-256-cbc',
    passphrase: 'x',
  });
  const cases: readonly (readonly [flag: 'cacert' | 'cert' | 'key', path: string, words: RegExp])[] = [
    ['cacert', join(directory, 'none'), /^--cacert: ENOENT/],
    ['cacert', file('empty', ''), /^--cacert: \S+empty has no certificate: one begins with -----BEGIN CERT/],
    ['cacert', key, /^--cacert: \S+key\.pem has no certificate/],
    ['cert', key, /^--cert: \S+key\.pem has no certificate/],
    [
      'cert',
      file('store.p12', Buffer.from([0x30, 0x82, 1, 2])),
      /is not a certificate in PEM or DER\. "openssl/,
    ],
    ['key', cert, /^--key: \S+cert\.pem has no private key/],
    [
      'key',
      file('other.pem', selfSigned().key),
      /^--key: \S+other\.pem is not the key of the certificate in \S+cert/,
    ],
    ['key', file('encrypted.pem', encrypted), /^--key: \S+encrypted\.pem is encrypted\. "openssl pkey -in/],
  ];
  for (const [flag, path, words] of cases)
    assert.throws(
      () => readCertificateFiles({ cacert: '', cert, key, [flag]: path }),
      (error: Error & { exitCode?: number }) => error.exitCode === 2 && words.test(error.message),
      `${flag} ${words}`,
    );
});

test('the certificates of the manual and of a rotated CA pass the strict verification of Python 3.13', () => {
  const run = (script: string) => execFileSync('bash', ['-ec', script], { cwd: directory, stdio: 'pipe' });
  const page = readFileSync(new URL('../../../../../docs/operate/deployment.md', import.meta.url), 'utf8');
  run(/^for ca in[^`]+/m.exec(page)![0]);
  run('openssl verify -x509_strict -CAfile ca.pem m1.pem root.pem');
  run('openssl verify -x509_strict -CAfile peer-ca.pem m1-peer.pem');
  const rotated = newAuthority(['key'], newAuthority(['key']));
  file('chain.pem', issue(rotated, ['key'], { commonName: 'm1', lifetimeMs: 600_000, hosts: ['::1'] }));
  for (const trusted of rotated.trusted) {
    file('trusted.pem', trusted);
    run('openssl verify -x509_strict -CAfile trusted.pem -untrusted chain.pem chain.pem');
  }
});
