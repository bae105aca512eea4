/** rclone's own suites for its S3 and WebDAV backends, against three members. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { CACHE } from '../../harness/paths.ts';
import { target } from '../../harness/target.ts';
import { type DoorCluster, PROGRAM_TIMEOUT_MS, startDoorCluster } from './served-cluster.ts';

const PASSED_MIN = 70;

describe("rclone's suites", { skip: target.name === 'etcd', timeout: PROGRAM_TIMEOUT_MS }, () => {
  let doors: DoorCluster;
  before(async () => {
    doors = await startDoorCluster();
    const { s3, dav, key, directory } = doors;
    await dav[1]!.ok('MKCOL /rclone');
    const webdav = `type = webdav\nencoding = Slash,Dot,InvalidUtf8\nurl = http://${dav[1]!.host}/rclone\nheaders = Authorization,Basic ${btoa(`${key.id}:${key.secret}`)}`;
    const remotes = [
      `[SynodS3]\ntype = s3\nprovider = Other\nendpoint = http://${s3[0]!.host}\nregion = us-east-1\naccess_key_id = ${key.id}\nsecret_access_key = ${key.secret}\nlist_url_encode = true\nuse_already_exists = true\nuse_multipart_etag = true`,
      `[SynodDav]\n${webdav}\nvendor = other`,
      `[SynodOwncloud]\n${webdav}\nvendor = owncloud`,
    ];
    // The suites look here for scripts that start a server. There is none, so they use the remote as it is.
    mkdirSync(join(directory, 'fstest/testserver/init.d'), { recursive: true });
    writeFileSync(join(directory, 'rclone.conf'), remotes.join('\n\n'));
  });
  after(() => doors?.destroy());

  for (const [remote, backend] of Object.entries({
    SynodS3: 's3',
    SynodDav: 'webdav',
    SynodOwncloud: 'webdav',
  }))
    test(`TestIntegration passes for ${remote}`, { timeout: PROGRAM_TIMEOUT_MS }, async (context) => {
      const command = [
        join(CACHE, 'rclone', `${backend}.test`),
        '-test.v',
        '-test.run=^TestIntegration$',
        `-remote=${remote}:`,
      ];
      const output = await doors.run(command, { RCLONE_CONFIG: join(doors.directory, 'rclone.conf') });
      const count = (outcome: string): number => output.split(`--- ${outcome}:`).length - 1;
      assert.ok(count('PASS') >= PASSED_MIN, output);
      context.diagnostic(`${count('PASS')} passed, ${count('SKIP')} skipped`);
    });
});
