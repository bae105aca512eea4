/** Who a client is: its address, its digests, and its certificate as Java writes subjects. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { identitiesAfter } from '../../../src/capabilities/zookeeper/rights/authentication.ts';
import { subjectOf } from '../../../src/capabilities/zookeeper/rights/certificate-subject.ts';

const OPTIONS = {
  digestAlgorithm: 'sha1',
  superDigest: 'super:D/InIHSb7yEEbrWz8b9l71RjZJU=',
  x509SuperUser: undefined,
  skipsAcl: false,
};
const ADDRESS = { scheme: 'ip', id: '127.0.0.1' };

const packet = (scheme: string, text: string) => ({ type: 0, scheme, auth: Buffer.from(text) });

test('digests are those of ZooKeeper, and add up without repetitions', () => {
  const once = identitiesAfter(packet('digest', 'u:p'), [ADDRESS], OPTIONS);
  assert.deepEqual(once, [ADDRESS, { scheme: 'digest', id: 'u:Jq7wMyA/w2Vd5WIDAKdu4OIIFEQ=' }]);
  assert.deepEqual(identitiesAfter(packet('digest', 'u:p'), once!, OPTIONS), once);
  assert.equal(identitiesAfter(packet('digest', 'v:q'), once!, OPTIONS)?.length, 3);
});

test('the superuser is known by the digest of its settings alone', () => {
  const isSuper = (text: string): boolean =>
    identitiesAfter(packet('digest', text), [ADDRESS], OPTIONS)!.some(({ scheme }) => scheme === 'super');
  assert.deepEqual([isSuper('super:test'), isSuper('super:guess'), isSuper('super')], [true, false, false]);
});

test('other schemes are refused, unless the client has an identity of them', () => {
  for (const scheme of ['nope', 'super', 'world', 'sasl', 'x509', ''])
    assert.equal(
      identitiesAfter(packet(scheme, 'x'), [ADDRESS, { scheme: 'super', id: '' }], OPTIONS),
      undefined,
    );
  assert.deepEqual(identitiesAfter(packet('ip', ''), [ADDRESS], OPTIONS), [ADDRESS]);
});

test('a connection cannot collect identities without end', () => {
  let identities: ReturnType<typeof identitiesAfter> = [ADDRESS];
  let count = 0;
  while (identities !== undefined && count < 1_000)
    identities = identitiesAfter(packet('digest', `u${count++}:p`), identities, OPTIONS);
  assert.equal(identities, undefined);
});

test('subjects are written as by Java', () => {
  const subject = 'C=CH\nO=Example\\, Inc.\nOU=Ops\nCN=reader\nemailAddress=a@b.c';
  assert.equal(
    subjectOf({ subject }),
    '1.2.840.113549.1.9.1=#16056140622e63,CN=reader,OU=Ops,O=Example\\, Inc.,C=CH',
  );
});
