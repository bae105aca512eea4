/** A port that one test has got, and does not listen on yet, is not given to another. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from './free-ports.ts';

test('no port is given twice', async () => {
  // By chance alone, 600 of 22,000 ports would have about eight pairs.
  const ports = new Set<number>();
  for (let call = 0; call < 600; call++) ports.add((await freePorts(1))[0]!);
  assert.equal(ports.size, 600);
});
