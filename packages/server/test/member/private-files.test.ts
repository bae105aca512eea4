/** Other users cannot read a member's files, even if they may enter its directory. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PROCESS_ID_FILE } from '@synod/runtime/storage/node-disk-lock.ts';
import { TestCluster } from './test-cluster.ts';

/** The paths that other users may access. Scripts read the process id, so that one is allowed. */
function open(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name !== PROCESS_ID_FILE)
    .filter((name) => (statSync(join(directory, name)).mode & 0o077) !== 0);
}

test('in a directory that other users may enter, all files are private, and the log warns', async (t) => {
  // The usual umask. The user who runs the tests may have another.
  const umask = process.umask(0o022);
  t.after(() => process.umask(umask));
  const cluster = await TestCluster.create(t, {
    size: 1,
    tlsOf: ({ dataDirectory }) => ({
      peerTls: {
        own: {
          certificateFile: join(dataDirectory, 'fixtures', 'peer', 'cert.pem'),
          keyFile: join(dataDirectory, 'fixtures', 'peer', 'key.pem'),
        },
        selfSigning: { hosts: ['127.0.0.1'], validityYears: 1 },
        requiresCertificate: false,
        checksAddress: false,
        commonNameIsUser: false,
        versionMin: 'TLSv1.2',
      },
    }),
  });
  const member = cluster.members[0]!;
  const { dataDirectory } = member.config;
  mkdirSync(dataDirectory, { mode: 0o755 });
  const warning = `check file permission: directory "${dataDirectory}" exist, but the permission is "drwxr-xr-x". `;
  for (let life = 0; life < 2; life++) {
    await (await cluster.start(member)).ready;
    await member.client.put('key', 'value');
    assert.deepEqual(open(dataDirectory), []);
    assert.ok(member.lines.all.some((line) => line.startsWith(warning)));
    await cluster.stop(member);
    // As early releases created them.
    for (const name of ['state.lmdb', 'fixtures/peer/cert.pem']) chmodSync(join(dataDirectory, name), 0o644);
  }
});
