/**
 * The entries of a discovery service about one new cluster, under its token: how many founders it needs, and who they
 * are. The keys are those of etcd's v3 discovery, so any cluster with etcd's API can serve. Makes no decisions.
 */
import { posix } from 'node:path';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import { prefixRange } from '@synod/client/turn.ts';
import { ResumingWatcher } from '@synod/client/watcher.ts';

const ROOT = '/_etcd/registry';
const TARGET_CREATE = 1;

export interface FounderRegistration {
  readonly key: string;
  /** `name=peer-url` for each URL, separated by commas. */
  readonly text: string;
}

export interface FounderRegistrations {
  /** In the order of registration. */
  readonly all: readonly FounderRegistration[];
  /** The service's revision at that time. */
  readonly revision: number;
}

/** Every call rejects with a `CallFailure`. */
export class Registry {
  private readonly client: EtcdClient;
  readonly sizeKey: string;
  /** Ends with a slash. */
  readonly membersPrefix: string;

  constructor(client: EtcdClient, token: string) {
    this.client = client;
    this.sizeKey = posix.join(ROOT, token, '_config/size');
    this.membersPrefix = `${posix.join(ROOT, token, 'members')}/`;
  }

  /** @param memberId 16 hex digits; etcd writes them without leading zeros */
  memberKey(memberId: string): string {
    return this.membersPrefix + BigInt(`0x${memberId}`).toString(16);
  }

  /** The size as it was written; undefined: it was not. */
  async size(): Promise<string | undefined> {
    const { kvs } = await this.client.call(RPC.range, { key: bytesOf(this.sizeKey) });
    return kvs[0] === undefined ? undefined : textOf(kvs[0].value);
  }

  async registrations(): Promise<FounderRegistrations> {
    const { kvs, header } = await this.client.call(RPC.range, prefixRange(bytesOf(this.membersPrefix)));
    const all = [...kvs].sort((a, b) => a.create_revision - b.create_revision);
    return {
      all: all.map(({ key, value }) => ({ key: textOf(key), text: textOf(value).trim() })),
      revision: header?.revision ?? 0,
    };
  }

  /** Creates the entry unless it exists. Returns its text. */
  async register(memberId: string, text: string): Promise<string> {
    const key = bytesOf(this.memberKey(memberId));
    const { responses } = await this.client.call(RPC.transaction, {
      compare: [{ target: TARGET_CREATE, key }],
      success: [{ request_put: { key, value: bytesOf(text) } }],
      failure: [{ request_range: { key } }],
    });
    const existing = responses[0]?.response_range?.kvs[0];
    return existing === undefined ? text : textOf(existing.value).trim();
  }

  /** Resolves when an entry has changed since this revision, or may have, and at the signal. */
  async change(revision: number, signal: AbortSignal): Promise<void> {
    const range = prefixRange(bytesOf(this.membersPrefix));
    const watcher = new ResumingWatcher(this.client, { ...range, start_revision: revision + 1 });
    watcher.closeAt(signal);
    for await (const { canceled, events } of watcher.answers()) if (canceled || events.length > 0) break;
    watcher.close();
  }
}

/** The client's keys and values have one character for each byte. */
function bytesOf(text: string): string {
  return Buffer.from(text, 'utf8').toString('latin1');
}

function textOf(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('utf8');
}
