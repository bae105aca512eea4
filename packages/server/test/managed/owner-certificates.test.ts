/** Which renewals of the owner's certificate a member takes, and what health says of the others (MC19). */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { type TestContext, test } from 'node:test';
import { CertificateFolder, type Issued, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { readManagedLine } from '../../src/cli/managed/managed-line.ts';
import { processSources } from '../../src/cli/member/run-member.ts';
import { ownerCertificatesOf } from '../../src/member/managed/managed-config.ts';
import { MemberHome } from '../../src/member/managed/member-home.ts';
import { OwnerCertificates } from '../../src/member/managed/owner-certificates.ts';

const DAY_MS = 86_400_000;
const authority = new TestAuthority();
const issue = (options = {}): Issued => authority.issue({ hosts: ['a.test'], ...options });

function member(t: TestContext, first: Issued) {
  const folder = new CertificateFolder(t);
  const paths = folder.issued('own', first);
  const home = new MemberHome(dirname(paths.keyFile), [], {} as never);
  const copy = home.files.ownerCopy(paths);
  mkdirSync(dirname(copy));
  const start = (given = [paths]) => new OwnerCertificates(home, given, { info() {}, warn() {} } as never);
  /** Each look is that of a new start. Resolves to what health says. */
  const look = async (renewal?: Issued, nowMs = Date.now()) => {
    if (renewal) folder.issued('own', renewal);
    const certificates = start();
    await certificates.follow();
    return [...certificates.findings(nowMs)]
      .map(({ severity, problem }) => `${severity}: ${problem}`)
      .join('\n');
  };
  return { paths, copy, start, look, served: () => readFileSync(copy, 'utf8') };
}

test('MC19: a bad renewal keeps the former certificate, also after a restart', async (t) => {
  const [first, next] = [issue(), issue()];
  const { paths, look, served } = member(t, first);
  assert.equal(await look(), '');
  const ofOtherKind = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
  for (const [renewal, cause] of [
    [{ ...next, key: first.key }, /is not the key of/],
    [{ ...next, key: String(ofOtherKind) }, /is not the key of/],
    [{ ...next, certificate: authority.certificate + next.certificate }, /is not the key of the first/],
    [{ ...next, certificate: next.certificate + authority.certificate.slice(0, 99) }, /own.pem is cut short/],
    [{ ...next, key: next.key.slice(0, 99) }, /own-key.pem is cut short/],
    [{ ...next, certificate: '' }, /has no certificate/],
    [{ ...next, certificate: next.certificate.replace('MII', 'AAA') }, /cannot be used/],
    [issue({ notAfter: new Date(Date.now() - DAY_MS) }), /expired at/],
    [issue({ hosts: ['10.0.0.1'] }), /has no host name/],
  ] as const) {
    const said = await look(renewal);
    assert.match(said, /^warning: Its certificate for a.test stays the former one/);
    assert.match(said, cause);
    assert.equal(served(), first.certificate + first.key);
  }
  rmSync(paths.certificateFile);
  assert.match(await look(), /own.pem does not exist/);
  assert.equal(await look(next), '');
  assert.equal(served(), next.certificate + next.key);
});

test('MC19: a renewal that has lost its intermediate CA keeps the former certificate', async (t) => {
  const [intermediate, other] = [
    new TestAuthority('intermediate', authority),
    new TestAuthority('other', authority),
  ];
  const withChain = (by: TestAuthority, chain = ''): Issued => {
    const { certificate, key } = by.issue({ hosts: ['a.test'] });
    return { certificate: certificate + chain, key };
  };
  const { look } = member(t, withChain(intermediate, intermediate.certificate));
  assert.equal(await look(), '');
  for (const chain of ['', other.certificate, authority.certificate])
    assert.match(
      await look(withChain(intermediate, chain)),
      /lacks the certificate of its issuer, CN=intermediate/,
    );
  assert.equal(await look(withChain(other, authority.certificate + other.certificate)), '');
  assert.equal(await look(withChain(authority, authority.certificate)), '');
  assert.equal(await look(withChain(authority)), '');
});

test('MC19: files as Windows saves them, or with key and chain together, give the same copy', async (t) => {
  const { certificate, key } = issue();
  const both = `\uFEFFBag Attributes\n${key}${certificate}`.replaceAll('\n', '\r\n');
  const { look, served } = member(t, { certificate: both, key: both });
  assert.equal(await look(), '');
  assert.equal(served(), certificate + key);
});

test('MC19: health warns before the expiry, and is never a failure', async (t) => {
  const { look } = member(t, { certificate: '', key: '' });
  assert.match(await look(), /^degraded: It does not serve .*own.pem: .* has no certificate/);
  const after = (days: number) => Date.now() + days * DAY_MS;
  assert.equal(await look(issue({ notAfter: new Date(after(40)) })), '');
  assert.match(await look(undefined, after(11)), /^warning: Its certificate for a.test expires at/);
  assert.match(await look(undefined, after(41)), /^degraded: Its certificate for a.test expired at/);
});

test('MC19: a start without the certificate deletes the copy of its key', async (t) => {
  const { paths, look, start, copy } = member(t, issue());
  await look();
  start().dropFormer();
  assert.ok(existsSync(copy));
  start([{ ...paths, certificateFile: '/other.pem' }]).dropFormer();
  assert.ok(!existsSync(copy));
});

test('the flags for certificates add up, and need a key for each certificate', () => {
  const sources = { ...processSources([]), environment: {}, workingDirectory: '/w' };
  const pairsOf = (line: string) =>
    ownerCertificatesOf(readManagedLine('join', { ...sources, arguments: line.split(' ') }, assert.fail)).map(
      ({ certificateFile, keyFile }) => `${certificateFile} ${keyFile}`,
    );
  assert.deepEqual(pairsOf('--cert-file A --key-file a --cert-file=B,/C --key-file b,c'), [
    '/w/A /w/a',
    '/w/B /w/b',
    '/C /w/c',
  ]);
  assert.throws(() => pairsOf('--cert-file A,B --key-file a'), /a key for each certificate/);
});
