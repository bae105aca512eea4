/** Runs PostgreSQL through the contract that all capabilities keep. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import { installBundle } from '../../../server/src/capabilities/postgres/commands/install.ts';
import type { PostgresSettings } from '../../../server/src/capabilities/postgres/settings/settings.ts';
import type { CapabilityClient } from '../../../server/test/contract/capability-clients.ts';
import { checkContract } from '../../../server/test/contract/contract.ts';
import type { TestMember } from '../../../server/test/member/test-cluster.ts';
import { target } from '../../harness/target.ts';

const SETTINGS: PostgresSettings = {
  listenUrls: ['http://127.0.0.1:0'],
  listenReadUrls: [],
  binDirectory: undefined,
  systemUser: undefined,
  password: 'secret',
  parameters: {},
  freeBytesMin: 0,
  readsMemory: true,
  pausesWriters: true,
};

async function query({ running }: TestMember, sql: string): Promise<string[][]> {
  const url = `postgres://postgres:secret@127.0.0.1:${running!.protocolPorts['postgres']![0]}/postgres`;
  const connection = await connectTo(databaseUrl({ url }));
  return connection.query(sql).finally(() => connection.close());
}

const postgres: CapabilityClient = {
  options: { capabilities: { postgres: SETTINGS } },
  startsLate: true,
  write: (member, name) => query(member, `create table if not exists "${name}" as select '${name}' as name`),
  read: async (member, name) => assert.deepEqual(await query(member, `table "${name}"`), [[name]]),
};

test('the contract of capabilities', async (t) => {
  await installBundle();
  return checkContract(t, target.name === 'synod-paxos' ? 'paxos' : 'raft', { postgres });
});
