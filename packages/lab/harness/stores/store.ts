/** One shape for the clients of all capabilities: named items that are written, deleted and read back. No client retries a write. */
import { readFileSync } from 'node:fs';
import type { Access, Addresses } from '../everything-on.ts';

export interface Store {
  /** What its items are called, in the plural. */
  readonly name: string;
  /** Matches the names of the groups that may hold its items. */
  readonly groups: RegExp;
  readonly valueBytesMax: number;
  /** A write costs about so many log entries, and a load makes it that much less often. Default: 1. */
  readonly writeCost?: number;
  /** Connects to one member. Stores with different `space`s, which are lower-case words, share no item. */
  open(at: Addresses, access: Access, space: string): StoreClient;
}

/** A rejected write has an unknown outcome. Names and values have no spaces. */
export interface StoreClient {
  /** Creates the parent znode, queue, bucket or table, unless it exists. */
  prepare?(): Promise<unknown>;
  create(name: string, value: string): Promise<unknown>;
  /** Queues have none. */
  replace?(name: string, value: string): Promise<unknown>;
  /** For queues, which choose the item themselves: receives a message, and names it if `delete` should follow. */
  take?(): Promise<string | undefined>;
  /** A store that only grows has none. */
  delete?(name: string): Promise<unknown>;
  /** A linearizable read of all items, while nobody writes. A doubled item appears twice. `names` are for a store without a listing. */
  readAll(names: readonly string[]): Promise<Item[]>;
  close(): void;
}

/** The request has succeeded, but so late that its outcome is unknown. */
export class LateSuccess extends Error {}

export type Item = readonly [name: string, value: string];

/** The value of an item that is listed, but whose contents the cluster cannot give. */
export const UNREADABLE = 'unreadable';

/** The value of an item that has arrived in only some of its places. */
export const PARTIAL = 'partial';

export function hostAndPort(address: string): { host: string; port: number } {
  const [host, port] = address.split(':');
  return { host: host!, port: Number(port) };
}

export function readTls({ tls }: Access): { ca: Buffer; cert?: Buffer; key?: Buffer } | undefined {
  const own = tls?.cert && tls.key && { cert: readFileSync(tls.cert), key: readFileSync(tls.key) };
  return tls && { ca: readFileSync(tls.ca), ...own };
}
