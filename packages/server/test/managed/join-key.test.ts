/** The key that a joining machine gets while a rotation of secrets begins. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newAuthority } from '../../src/member/managed/authority.ts';
import { withKey } from '../../src/member/managed/join-calls.ts';

test('MC10 a machine gets no setup without its key, and no key that is newer than its token', async () => {
  const [old, next] = ['o'.repeat(64), 'n'.repeat(64)];
  const join = (sealedWith: string, keysMeanwhile: string[]) => {
    const config = { accessKeyPassphrases: [old] };
    return withKey({ config } as never, async () => {
      config.accessKeyPassphrases = keysMeanwhile;
      return { setup: { members: newAuthority([sealedWith]) } } as never;
    });
  };
  assert.deepEqual(Reflect.get(await join(old, [next, old]), 'passphrases'), [old]);
  for (const keys of [[old], [next, old]]) await assert.rejects(join(next, keys), /has just begun/);
});
