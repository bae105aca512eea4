/** 500,000 objects, through S3's API. They are copies of one folder, made through WebDAV, so they share their contents. */
import { randomBytes } from 'node:crypto';
import { EXCLUSIVE_LOCK } from '../../../../server/test/capabilities/files/door-client.ts';
import type { Client } from '../client.ts';
import { countText, inParallel, LOCK_SECONDS, type Scenario, SMALL_VALUE, scaled } from './scenario.ts';

const FILES_A_FOLDER = 1_000;
const MIB = 2 ** 20;

export function files(scale: number): Scenario {
  const count = scaled(500_000, scale, FILES_A_FOLDER);
  const folders = count / FILES_A_FOLDER;
  const large = randomBytes(16 * MIB);
  const page = (client: Client, turn: number) =>
    client.s3(`GET /data?list-type=2&start-after=${turn % folders}%2Ffile-${turn % 100}`);
  const copy = (client: Client, destination: string) => client.webdav('COPY /data/0', { destination });
  const download = (client: Client) => client.s3('GET /other/large');
  return {
    contents: `${countText(count)} objects`,
    doors: ['s3', 'webdav'],
    async fill(client) {
      for (const bucket of ['data', 'other', 'quiet']) await client.s3(`PUT /${bucket}`);
      await client.s3('PUT /quiet/read', SMALL_VALUE);
      await client.s3('PUT /other/large', large);
      await inParallel(FILES_A_FOLDER, 32, (file) => client.s3(`PUT /data/0/file-${file}`, SMALL_VALUE));
      await inParallel(folders - 1, 2, (folder) => copy(client, `/data/${folder + 1}`));
    },
    read: (client) => client.s3('GET /quiet/read'),
    write: (client) => client.s3('PUT /quiet/written', SMALL_VALUE),
    async lock(client, name) {
      const [line, timeout] = [`LOCK /quiet/${name}`, `Second-${LOCK_SECONDS}`];
      const { headers } = await client.webdav(line, { timeout }, EXCLUSIVE_LOCK);
      return () => client.webdav(line, { timeout, if: `(${headers['lock-token']})` });
    },
    typical: { title: 'a list of 1,000 objects', step: page },
    everyday: {
      'an upload of 1 MiB': (client, _, loop) => client.s3(`PUT /other/${loop}`, large.subarray(0, MIB)),
      'a download of 1 MiB': (client, _, loop) => client.s3(`GET /other/${loop}`),
    },
    floods: {
      lists: { loops: 100, step: page },
      'folder-lists': { loops: 100, step: (client) => client.s3('GET /data?delimiter=%2F&list-type=2') },
      propfinds: {
        loops: 100,
        step: (client, turn) => client.webdav(`PROPFIND /data/${turn % folders}`, { depth: '1' }),
      },
      downloads: { loops: 100, step: download },
      'stalled-downloads': { loops: 1_000, stalls: true, step: download },
      'small-puts': {
        loops: 500,
        step: (client, turn) => client.s3(`PUT /other/small-${turn}`, SMALL_VALUE),
      },
      'large-puts': { loops: 100, step: (client, _, loop) => client.s3(`PUT /other/large-${loop}`, large) },
      'folder-copies': { loops: 20, step: (client, turn) => copy(client, `/data/copy-${turn}`) },
    },
  };
}
