/** Certificates are reported before they expire. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { certificateFindings } from '../../src/services/health/certificate-findings.ts';

/** Test certificates begin with the year 2000, and test authorities end with 2099. */
function filesOf(t: TestContext, notAfter: string, asSaved = (pem: string): string | Buffer => pem) {
  const [folder, authority] = [new CertificateFolder(t), new TestAuthority()];
  const issued = authority.issue({ notAfter: new Date(notAfter) });
  const own = folder.issued('member', { ...issued, certificate: asSaved(issued.certificate) as string });
  const tls = { own, authoritiesFile: folder.write('ca.pem', asSaved(authority.certificate)) } as TlsConfig;
  const at = (time: string): string =>
    certificateFindings([tls, tls], Date.parse(time))
      .map(({ severity, problem }) => `${severity} ${problem}`)
      .join('\n');
  return { tls, at };
}

test('a certificate gets a warning 30 days ahead, and is a failure before and after its time', (t) => {
  const { at } = filesOf(t, '2030-03-01');
  assert.equal(at('2030-01-29'), '');
  assert.match(at('2030-02-01'), /^warning The certificate in \S+member.pem expires at 2030-03-01\S+$/);
  assert.match(at('2030-03-01'), /^failure .*member.pem expired at 2030-03-01.*$/);
  assert.match(at('1999-01-01'), /^failure .*member.pem is not valid before 2000-01-01/);
});

test('a certificate for one day gets no warning while it is usually renewed', (t) => {
  const { at } = filesOf(t, '2000-01-02');
  assert.equal(at('2000-01-01T17:00Z'), '');
  assert.match(at('2000-01-01T19:00Z'), /^warning/);
});

test('the authority counts too', (t) => {
  assert.match(filesOf(t, '2200-01-01').at('2099-12-20'), /^warning The authority in \S+ca.pem expires/);
});

test('files as editors save them give the same answer, and a missing one is named', (t) => {
  for (const asSaved of [
    (pem: string) => `\uFEFFsubject=member\r\n${pem.replaceAll('\n', '\r\n')}`,
    (pem: string) => pem.trimEnd(),
  ])
    assert.match(filesOf(t, '2030-03-01', asSaved).at('2030-02-01'), /^warning .* expires/);
  const { tls, at } = filesOf(t, '2030-03-01');
  rmSync(tls.own.certificateFile);
  assert.match(at('2020-01-01'), /^failure .*ENOENT.*member.pem/);
});
