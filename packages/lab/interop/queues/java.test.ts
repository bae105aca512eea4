/** The AWS SDK for Java, signed, and through a relay that loses answers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JavaProgram, SMALL_JVM } from '../../harness/java-programs.ts';
import { target } from '../../harness/target.ts';
import { OFFLINE, QueueCluster } from './cluster.ts';
import { lossyRelay } from './lossy-relay.ts';

Object.assign(process.env, OFFLINE);

test('Q29 the SDK for Java sends and receives each message once', {
  skip: target.name === 'etcd',
}, async (context) => {
  const members = await QueueCluster.start();
  context.after(() => members.cluster.destroy());
  const { id, secret } = await members.addAccessKey();
  const { url } = await lossyRelay(context, members);
  const java = new JavaProgram('awsSdk', [
    ...SMALL_JVM,
    `${import.meta.dirname}/WithJava.java`,
    url,
    id,
    secret,
  ]);
  assert.equal(await java.ended, 0, java.output);
  assert.deepEqual(java.output.match(/^got .*/gm), ['got one true', 'got two true', 'got no queue']);
});
