/** Counts the znodes of a rehearsal's copy. */
import { counted } from '@synod/dashboard/text/quantities.ts';
import type { CopyReader } from '../../../host/contract/managed.ts';
import { ToolDialer } from '../../../services/imports/copying/tool-dialer.ts';
import { OPCODE } from '../records/opcodes.ts';
import { REPLIES, REQUESTS } from '../records/records.ts';
import { ZooKeeperClient } from './zookeeper-client.ts';

export async function survey({ variables }: CopyReader): Promise<string> {
  const {
    ZOOKEEPER_HOSTS: place,
    SYNOD_CACERT: cacert,
    SYNOD_USER: user,
    SYNOD_PASSWORD: password,
  } = variables;
  const { hostname: host, port } = new URL(`tls://${place}`);
  const client = await ZooKeeperClient.openWith(
    new ToolDialer({ host, port: Number(port), isSecure: true }, { cacert }),
  );
  try {
    await client.authenticate(`${user}:${password}`);
    const request = [REQUESTS.path, { path: '/' }] as const;
    return counted(
      (await client.request(OPCODE.getAllChildrenNumber, request, REPLIES.number)).totalNumber,
      'znode',
    );
  } finally {
    await client.close();
  }
}
