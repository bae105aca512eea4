/** Runs `agent-hosts.ts` in namespaces of its own. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { UNSHARE } from '../../harness/namespaces.ts';
import { target } from '../../harness/target.ts';
import { describeConsul } from './cluster.ts';

describeConsul('two hosts with agents', () => {
  test('the consul command, consul-template and Vault work while members and a host fail', (t) => {
    const [command, ...words] = [...UNSHARE, process.execPath, join(import.meta.dirname, 'agent-hosts.ts')];
    const protocol = target.name === 'synod-paxos' ? 'paxos' : 'raft';
    const { status, stdout, stderr } = spawnSync(command!, [...words, protocol], {
      encoding: 'utf8',
      timeout: 290_000,
      killSignal: 'SIGKILL',
    });
    assert.equal(status, 0, stdout + stderr);
    t.diagnostic(stdout);
  });
});
