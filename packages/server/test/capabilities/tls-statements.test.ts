/** Which statements count as a demand for TLS. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readTlsStatement } from '../../src/services/access-keys/tls-statements.ts';
import { mayBeginWith } from '../../src/services/access-keys/wildcards.ts';
import { denial, WITHOUT_TLS } from './tls-policy.ts';

const versionOf = (more: object) => readTlsStatement(denial('s3:*', '*', more))?.versionMin;

test("the forms of Terraform, the CDK and Amazon's documents are understood", () => {
  for (const [Condition, version] of [
    [WITHOUT_TLS, 1.2],
    [{ Bool: { 'aws:SecureTransport': false } }, 1.2],
    [{ BoolIfExists: { 'AWS:securetransport': ['False'] } }, 1.2],
    [{ Bool: { 'aws:SecureTransport': 'false', 'aws:PrincipalIsAWSService': 'false' } }, 1.2],
    [{ NumericLessThan: { 's3:TlsVersion': ['1.2'] } }, 1.2],
    [{ NumericLessThan: { 's3:TlsVersion': 1.3 } }, 1.3],
    [{ NumericLessThanEquals: { 's3:TlsVersion': '1.2' } }, 1.3],
    [{ ...WITHOUT_TLS, NumericLessThan: { 's3:TlsVersion': 1.3 } }, 1.2],
  ] as const)
    assert.equal(versionOf({ Condition }), version, JSON.stringify(Condition));
});

test('a statement that says something else, or more, is not taken for one', () => {
  for (const more of [
    { Condition: undefined },
    { Condition: {} },
    { Condition: { Bool: { 'aws:SecureTransport': 'true' } } },
    { Condition: { Bool: { 'aws:SecureTransport': ['false', 'true'] } } },
    { Condition: { Bool: { 'aws:PrincipalIsAWSService': 'false' } } },
    { Condition: { ...WITHOUT_TLS, NotIpAddress: { 'aws:SourceIp': '10.0.0.0/8' } } },
    { Condition: { NumericLessThan: { 's3:TlsVersion': '1.4' } } },
    { Principal: { AWS: '111122223333' } },
    { Effect: 'Allow' },
    { Action: [] },
    { NotResource: 'a' },
  ])
    assert.equal(versionOf(more), undefined, JSON.stringify(more));
});

test('a pattern meets a folder if it may cover a key in it', () => {
  const patterns = ['b/*', 'b/a/x', 'b/?/*.jpg', '*', 'b', 'b/a', 'b/c/*'];
  assert.deepEqual(
    patterns.filter((pattern) => mayBeginWith('b/a/', pattern)),
    patterns.slice(0, 4),
  );
});
