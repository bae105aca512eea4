/** Signatures that are right, and still identify nobody. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { sealSecret } from '../../../src/services/access-keys/secret-seal.ts';
import { SignatureCheck } from '../../../src/services/access-keys/signature-check.ts';
import { signedPost } from './signing.ts';

const OWNER = { id: 'KEY', user: 'ann' };
const KEY = { ...OWNER, sealedSecret: sealSecret('passphrase', OWNER, 'secret'), createdMs: 0 };

/** The user whom SQS finds, or the code of its refusal. */
function signerOf({
  service = 'sqs' as 'sqs' | 'sns' | 'sts',
  secret = 'secret',
  passphrases = ['passphrase'],
}) {
  const keys = { byId: new Map([[KEY.id, KEY]]) };
  const check = new SignatureCheck({ keys, passphrases, service: 'sqs', decisiveHeaders: [] });
  const sent = signedPost({ id: KEY.id, secret }, { service, body: '' }, 0).headers!;
  const headers = Object.fromEntries(Object.entries(sent).map(([name, value]) => [name, [String(value)]]));
  const signer = check.signer({ method: 'POST', target: '/', headers, payloadHash: hash('sha256', '') }, 0);
  return 'code' in signer ? signer.code : signer.user;
}

test('a signature counts only for the service that it names', () => {
  assert.deepEqual(
    (['sqs', 'sns', 'sts'] as const).map((service) => signerOf({ service })),
    ['ann', 'mismatch', 'mismatch'],
  );
});

test('a member that cannot decrypt an access key accepts no signature of it', () => {
  for (const passphrases of [[], ['other']])
    for (const secret of ['secret', '', 'undefined'])
      assert.equal(signerOf({ secret, passphrases }), 'sealed');
  assert.equal(signerOf({ passphrases: ['other', 'passphrase'] }), 'ann');
});
