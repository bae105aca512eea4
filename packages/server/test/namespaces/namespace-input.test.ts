/** The password that the root of a namespace may get. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OwnCall } from '../../src/host/own-calls.ts';
import { passwordIn } from '../../src/services/namespaces/namespace-input.ts';

test('the root of a namespace gets no empty password, and none that bcrypt would cut', () => {
  const read = (password: string) => passwordIn({ input: { password } } as OwnCall);
  const longest = 'é'.repeat(36);
  assert.equal(read(longest), longest);
  for (const password of ['', `${longest}x`]) assert.throws(() => read(password), /from 1 to 72 bytes/);
});
