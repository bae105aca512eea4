/** The advice in the log messages about a refused peer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeRefusal, describeStranger, withoutFoundingFlags } from '../../src/transport/handshake.ts';

const HELLO = { kind: 'control', clusterId: 'c1', from: 'a', to: 'b', life: 1 } as never;

test('a member without flags for founding is told the cause of a refusal, and another remedy', () => {
  for (const answer of [
    { kind: 'wrongCluster', clusterId: 'c2' },
    { kind: 'wrongMember', memberId: 'd' },
    { kind: 'unknownMember' },
  ] as const)
    for (const text of [describeRefusal(answer, 'c1'), describeStranger(HELLO, answer)])
      assert.equal(withoutFoundingFlags(text), `${text.split(';')[0]}; if this lasts, run \`synod health\``);
  const other = describeRefusal({ kind: 'wrongVersion', version: 3 }, 'c1');
  assert.equal(withoutFoundingFlags(other), other);
});
