/**
 * `node packages/lab/bench/files/names.ts [FOLDERS]`: lists and renames very many files. They are copies of one folder, which is the
 * fastest way to make them.
 */
import assert from 'node:assert/strict';
import { type DoorCluster, startDoorCluster } from '../../interop/files/served-cluster.ts';
import { measureRate } from '../comparison/rate.ts';

const FILES_PER_FOLDER = 1_000;
const PUTS_AT_ONCE = 50;

const doors = await startDoorCluster(1);
await measureNames(doors, Number(process.argv[2] ?? 1_000)).finally(doors.destroy);

async function measureNames({ s3, dav, cluster }: DoorCluster, folders: number): Promise<void> {
  const client = s3[0]!;
  const report = async (title: string, work: () => Promise<number>): Promise<void> => {
    const { perSecond, cpuMicroseconds } = await measureRate([cluster.members[0]!.processId], work);
    console.log(
      `${title}: ${Math.round(perSecond)} a second, ${Math.round(cpuMicroseconds)} µs of processor each`,
    );
  };
  await client.ok('PUT /names');
  for (let first = 0; first < FILES_PER_FOLDER; first += PUTS_AT_ONCE)
    await Promise.all(
      Array.from({ length: PUTS_AT_ONCE }, (_, at) =>
        client.ok(`PUT /names/old/0/file-${first + at}`, {}, 'x'),
      ),
    );
  await report('COPY, files', async () => {
    for (let folder = 1; folder < folders; folder++)
      await dav[0]!.ok('COPY /names/old/0', { destination: `/names/old/${folder}` });
    return (folders - 1) * FILES_PER_FOLDER;
  });
  await report('RenameObject of all, requests', () =>
    client.ok('PUT /names/new/?renameObject', { 'x-amz-rename-source': 'old/' }).then(() => 1),
  );
  await report('ListObjectsV2, files', async () => {
    let count = 0;
    for (let token: string | undefined = ''; token !== undefined; ) {
      const page = await client.ok(`GET /names?list-type=2&prefix=new%2F&continuation-token=${token}`);
      count += page.all('Key').filter((key) => !key.endsWith('/')).length;
      token = page.all('NextContinuationToken')[0];
    }
    assert.equal(count, folders * FILES_PER_FOLDER);
    return count;
  });
}
