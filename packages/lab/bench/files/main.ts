/**
 * What S3 clients get from Synod, and from MinIO on one disk (docs/use/files-s3.md). Needs Linux.
 * `node packages/lab/bench/files/main.ts [three] [one] [minio] [names] [keys] [--minio PATH] [--seconds 5]`
 */
import { parseArgs } from 'node:util';
import { type DoorCluster, startDoorCluster } from '../../interop/files/served-cluster.ts';
import { measureKeys } from './keys.ts';
import { withMinio } from './minio.ts';
import { measureNames } from './names.ts';
import { measureTransfers } from './transfers.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    minio: { type: 'string', default: 'minio' },
    seconds: { type: 'string', default: '5' },
    'large-mib': { type: 'string', default: '1024' },
    folders: { type: 'string', default: '1000' },
  },
});
const sizes = {
  seconds: Number(values.seconds),
  largeMib: Number(values['large-mib']),
  folders: Number(values.folders),
};

const transfers = ({ s3, cluster }: DoorCluster): Promise<void> =>
  measureTransfers({ client: s3[0]!, processIds: cluster.members.map(({ processId }) => processId) }, sizes);
const PARTS: Readonly<Record<string, () => Promise<void>>> = {
  three: () => withMembers(3, transfers),
  one: () => withMembers(1, transfers),
  minio: () => withMinio(values.minio, (server) => measureTransfers(server, sizes)),
  names: () => withMembers(1, (doors) => measureNames(doors, sizes.folders)),
  keys: () => withMembers(3, (doors) => measureKeys(doors, sizes.seconds)),
};
const chosen = positionals.length > 0 ? positionals : Object.keys(PARTS);
if (
  !Object.values(sizes).every((size) => Number.isInteger(size) && size > 0) ||
  !chosen.every((name) => name in PARTS)
) {
  process.stderr.write(
    `The parts are ${Object.keys(PARTS).join(', ')}. --seconds, --large-mib and --folders take whole numbers above 0.\n`,
  );
  process.exit(2);
}
for (const name of chosen) {
  console.log(`\n${name}`);
  await PARTS[name]!();
}

async function withMembers(count: number, measure: (doors: DoorCluster) => Promise<void>): Promise<void> {
  const doors = await startDoorCluster(count);
  await measure(doors).finally(doors.destroy);
}
