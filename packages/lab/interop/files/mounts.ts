/** Mounts a bucket with s3fs or davfs2, and uses it as a shell would. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DoorCluster } from './served-cluster.ts';

/** Containers often have the device without the right to mount. */
export const canMount =
  process.getuid?.() === 0 && spawnSync('sh', ['-c', ': <>/dev/fuse && unshare --mount true']).status === 0;

const WORK = `
  mkdir -p mount/a/empty
  cp random "mount/a/große Datei"
  echo one > mount/a/note; echo two >> mount/a/note
  sed -i s/two/three/ mount/a/note
  touch mount/gone; rm mount/gone
  mv mount/a mount/b`;

const CHECK = `
  cmp random "mount/b/große Datei"
  test "$(cat mount/b/note | xargs)" = "one three"
  test -d mount/b/empty
  test ! -e mount/a
  rm -r mount/b`;

type Mounting = (doors: DoorCluster, bucket: string, place: number) => readonly string[];

export const s3fs: Mounting = ({ directory, s3, key }, bucket, place) => {
  const secrets = join(directory, 's3fs-secrets');
  writeFileSync(secrets, `${key.id}:${key.secret}\n`, { mode: 0o600 });
  return [
    's3fs',
    bucket,
    join(directory, 'mount'),
    '-o',
    `url=http://${s3[place]!.host},endpoint=us-east-1,use_path_request_style,passwd_file=${secrets}`,
  ];
};

export const davfs2: Mounting = ({ directory, dav, key }, bucket, place) => {
  const settings = join(directory, 'davfs2.conf');
  const cache = join(directory, 'davfs2-cache');
  // davfs2 gives up root, and must still write its cache.
  execFileSync('install', ['-d', '-g', 'davfs2', '-m', '775', cache]);
  chmodSync(directory, 0o755);
  // With its default buffer, davfs2 1.6 cannot list a folder on recent kernels.
  writeFileSync(settings, `buf_size 64\ndelay_upload 0\ncache_dir ${cache}\n`);
  const mount = [
    'mount',
    '-t',
    'davfs',
    '-o',
    `conf=${settings},username=${key.id}`,
    `http://${dav[place]!.host}/${bucket}`,
    join(directory, 'mount'),
  ];
  return ['sh', '-c', 'echo "$AWS_SECRET_ACCESS_KEY" | "$@"', 'sh', ...mount];
};

/** Writes through one mount, and reads through another at another member. So no cache can answer. */
export async function writeAndRead(
  doors: DoorCluster,
  bucket: string,
  [writer, reader]: readonly [Mounting, Mounting],
): Promise<void> {
  const within = async (mount: readonly string[], script: string): Promise<void> => {
    await doors.run(mount, { LANG: 'C.UTF-8' });
    try {
      await doors.run(['sh', '-exc', script]);
    } finally {
      await doors.run(['umount', join(doors.directory, 'mount')]);
    }
  };
  const client = doors.s3[2]!;
  await client.ok(`PUT /${bucket}`);
  await doors.run(['sh', '-ec', 'mkdir -p mount; head -c 27000000 /dev/urandom > random']);
  await within(writer(doors, bucket, 0), WORK);
  assert.ok(
    (await client.ok(`GET /${bucket}/b/gro%C3%9Fe%20Datei`)).bytes.equals(
      readFileSync(join(doors.directory, 'random')),
    ),
  );
  await within(reader(doors, bucket, 1), CHECK);
  await client.ok(`DELETE /${bucket}`);
}
