/** Unchanged clients of S3 and WebDAV against three members: litmus, two AWS SDKs, Django, Chromium, two mounts and restic. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { EXCLUSIVE_LOCK } from '../../../server/test/capabilities/files/door-client.ts';
import { untilOutcome } from '../../../server/test/capabilities/files/served-doors.ts';
import { pythonPackages } from '../../harness/paths.ts';
import { isOnce, target } from '../../harness/target.ts';
import { uploadInBrowser } from './browser.ts';
import { canMount, davfs2, s3fs, writeAndRead } from './mounts.ts';
import { type DoorCluster, startDoorCluster } from './served-cluster.ts';

describe('clients of S3 and WebDAV', { skip: target.name === 'etcd' }, () => {
  let doors: DoorCluster;
  before(async () => {
    doors = await startDoorCluster();
  });
  after(() => doors?.destroy());

  test('litmus passes whole, without a warning', async (context) => {
    const dav = doors.dav[1]!;
    await dav.ok('MKCOL /dav');
    const output = await doors.run([
      'litmus',
      '--keep-going',
      `http://${dav.host}/dav/`,
      doors.key.id,
      doors.key.secret,
    ]);
    const passed = [...output.matchAll(/of (\d+) tests run: \1 passed/g)].map(([, count]) => count);
    assert.ok(passed.length === 5 && !/WARNING|SKIPPED/.test(output), output);
    context.diagnostic(`passed: ${passed.join(' + ')}`);
  });

  test('the AWS SDK for JavaScript works', async () => {
    await doors.run([process.execPath, join(import.meta.dirname, 'javascript-sdk.ts')]);
  });

  test('boto3 works', async () => {
    await doors.run(['python3', join(import.meta.dirname, 'python_sdk.py')], {
      PYTHONPATH: pythonPackages('files'),
    });
  });

  test('boto3 and django-storages need only an endpoint for links, forms, public files and events', async () => {
    await doors.run(['python3', join(import.meta.dirname, 'web_application.py')], {
      PYTHONPATH: pythonPackages('files'),
    });
  });

  test('Chromium uploads from a form, and shows a public image', () => uploadInBrowser(doors));

  const skip = !canMount && 'mounting needs root and FUSE';
  test('davfs2 reads what s3fs wrote', { skip: skip || isOnce }, () =>
    writeAndRead(doors, 'by-s3fs', [s3fs, davfs2]),
  );
  test('s3fs reads what davfs2 wrote', { skip }, () => writeAndRead(doors, 'by-davfs', [davfs2, s3fs]));

  test('restic backs up while each member is killed in turn, and checks with one down', async () => {
    const { cluster, s3, directory } = doors;
    const restic = (place: number, line: string): Promise<string> =>
      doors.run(
        [
          'restic',
          '--no-cache',
          '--pack-size=4',
          `--repo=s3:http://${s3[place]!.host}/restic`,
          ...line.split(' '),
        ],
        { RESTIC_PASSWORD: 'only for this test' },
      );
    await restic(0, 'init');
    // The backup reads from a pipe that stays open, so it cannot end before the last kill.
    await doors.run(['mkfifo', 'pipe']);
    const backup = doors.run(
      [
        'sh',
        '-c',
        `tee sent < pipe | restic --no-cache --pack-size=4 --repo=s3:http://${s3[0]!.host}/restic backup --stdin`,
      ],
      { RESTIC_PASSWORD: 'only for this test' },
    );
    const killInTurn = async (): Promise<void> => {
      const pipe = await open(join(directory, 'pipe'), 'w');
      try {
        for (const [place, member] of cluster.members.entries()) {
          const packs = async (): Promise<number> =>
            (await s3[place]!.send('GET /restic?prefix=data')).all('Key').length;
          const packsBefore = await packs();
          const sending = pipe.writeFile(randomBytes(20_000_000));
          await until('restic stores a pack', async () => (await packs()) > packsBefore);
          await member.kill();
          await Promise.all([sending, member.start()]);
          await untilOutcome(s3[place]!, 'HEAD /restic', '200');
        }
      } finally {
        await pipe.close();
      }
    };
    await Promise.all([backup, killInTurn()]);
    const checking = restic(1, 'check --read-data');
    await cluster.members[0]!.kill();
    assert.match(await checking, /no errors were found/);
    await restic(2, 'restore latest --target=restored');
    await doors.run(['cmp', 'sent', 'restored/stdin']);
  });

  test('without a quorum both doors answer 503, and a lock outlives it', { skip: isOnce }, async () => {
    const { members } = doors.cluster;
    const [s3, dav] = [doors.s3[2]!, doors.dav[2]!];
    await doors.dav[1]!.play([
      ['MKCOL /quorum', 201],
      ['LOCK /quorum/held', 201, {}, EXCLUSIVE_LOCK],
    ]);
    await Promise.all(members.slice(0, 2).map((member) => member.kill()));
    const bytes = randomBytes(100_000);
    const answers = await Promise.all(
      [s3, dav].flatMap((client) => [
        client.send('PUT /quorum/new', {}, bytes),
        client.send('GET /quorum/held'),
      ]),
    );
    assert.deepEqual(
      answers.map(({ outcome }) => outcome),
      ['503 ServiceUnavailable', '503 ServiceUnavailable', '503', '503'],
    );
    await members[0]!.start();
    await untilOutcome(doors.dav[0]!, 'PUT /quorum/held', '423');
    await s3.play([['GET /quorum/new', '404 NoSuchKey']]);
  });
});
