/** The requests and waits that the scenarios of etcd's bugs have in common. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';

/** @returns the revision */
export async function put(client: EtcdClient, key: string, value = ''): Promise<number> {
  return (await client.call(RPC.put, { key, value })).header!.revision;
}

/** Puts the keys in one transaction. @returns the revision */
export async function putAll(client: EtcdClient, keys: readonly string[]): Promise<number> {
  const success = keys.map((key) => ({ request_put: { key } }));
  return (await client.call(RPC.transaction, { success })).header!.revision;
}

/** @returns the revision */
export async function remove(client: EtcdClient, key: string): Promise<number> {
  return (await client.call(RPC.deleteRange, { key })).header!.revision;
}

/** By a linearizable read. */
export async function currentRevision(client: EtcdClient): Promise<number> {
  return (await client.call(RPC.range, { key: 'any' })).header!.revision;
}

export function succeeds(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  );
}

export function times<Item>(count: number, make: (place: number) => Item): Item[] {
  return Array.from({ length: count }, (_, place) => make(place));
}

export function journalFiles({ options }: MemberProcess): string[] {
  return globSync(join(options.dataDir, options.target.journalGlob));
}
