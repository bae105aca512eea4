/**
 * Starts etcd and Synod with the same flags, variables and files. Both must accept or refuse them, and report the same
 * about themselves.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { target, targetNamed } from '../../harness/target.ts';
import { CASES, REFUSED_BY_SYNOD } from './configuration/cases.ts';
import { type Given, type Outcome, startWith } from './configuration/start-with.ts';

/** One after the other on the same ports, because IDs depend on addresses. */
async function both(given: Given): Promise<{ readonly etcd: Outcome; readonly own: Outcome }> {
  const [client, peer] = await freePorts(2);
  const ports = { client: client!, peer: peer! };
  const etcd = await startWith(targetNamed('etcd'), given, ports);
  return { etcd, own: await startWith(target, given, ports) };
}

/** The reason of a refusal, from the last log lines. */
const reasonOf = (outcome: Outcome): string => (outcome.kind === 'refuses' ? outcome.log.slice(-2_000) : '');

// Two at a time: a member that starts keeps a processor busy.
describe('accepted or refused by both', { concurrency: 2 }, () => {
  for (const [title, given] of Object.entries(CASES))
    test(title, async () => {
      const { etcd, own } = await both(given);
      assert.equal(own.kind, etcd.kind, `etcd: ${reasonOf(etcd)}\n${target.name}: ${reasonOf(own)}`);
      if (own.kind === 'serves') assert.deepEqual(own, etcd);
      else if (target.name !== 'etcd') assert.equal(own.exitCode, 2, own.log);
    });
});

describe('accepted only by etcd', { concurrency: 2, skip: target.name === 'etcd' }, () => {
  for (const [title, given] of Object.entries(REFUSED_BY_SYNOD))
    test(title, async () => {
      const { etcd, own } = await both(given);
      assert.equal(etcd.kind, 'serves', reasonOf(etcd));
      assert.equal(own.kind === 'refuses' && own.exitCode, 2, reasonOf(own));
    });
});
