/**
 * The npm client `consul`, with types for the part that the tests use. `npm run test:interop` installs it outside the workspaces, so that
 * no package depends on it.
 */
import type { EventEmitter } from 'node:events';
import { requireClient } from '../../harness/npm-clients.ts';

export interface Pair {
  readonly Key: string;
  readonly Value: string | null;
  readonly Flags: number;
  readonly LockIndex: number;
  readonly Session?: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface KvOptions {
  readonly key?: string;
  readonly value?: string | null;
  readonly recurse?: boolean;
  readonly raw?: boolean;
  readonly separator?: string;
  readonly cas?: string | number;
  readonly acquire?: string;
  readonly release?: string;
  readonly index?: number;
  readonly wait?: string;
}

export type Rows = readonly Readonly<Record<string, unknown>>[];

export interface Watch extends EventEmitter {
  end(): void;
}

export interface Consul {
  readonly kv: {
    get(options: string | KvOptions): Promise<unknown>;
    keys(options?: string | KvOptions): Promise<readonly string[]>;
    /** Undefined: refused. */
    set(options: KvOptions): Promise<true | undefined>;
    set(key: string, value: string | null): Promise<true | undefined>;
    del(options: string | KvOptions): Promise<boolean>;
  };
  readonly session: {
    create(options?: object): Promise<{ readonly ID: string }>;
    destroy(id: string): Promise<unknown>;
    get(id: string): Promise<Readonly<Record<string, unknown>> | undefined>;
    list(): Promise<readonly Readonly<Record<string, unknown>>[]>;
    node(name: string): Promise<readonly Readonly<Record<string, unknown>>[]>;
    renew(id: string): Promise<readonly Readonly<Record<string, unknown>>[]>;
  };
  readonly transaction: {
    create(operations: readonly object[]): Promise<{ readonly Results: readonly { readonly KV: Pair }[] }>;
  };
  readonly agent: {
    readonly service: {
      register(options: object): Promise<unknown>;
      deregister(id: string): Promise<unknown>;
    };
    readonly check: { pass(id: string): Promise<unknown> };
    services(): Promise<Readonly<Record<string, unknown>>>;
  };
  readonly catalog: {
    services(): Promise<Readonly<Record<string, readonly string[]>>>;
    register(options: object): Promise<unknown>;
    deregister(node: string): Promise<unknown>;
    datacenters(): Promise<readonly string[]>;
    nodes(): Promise<Rows>;
    readonly node: { services(node: string): Promise<{ readonly Services: object }> };
    readonly service: { nodes(name: string): Promise<Rows> };
  };
  readonly event: {
    fire(name: string, payload: string): Promise<unknown>;
    list(name: string): Promise<Rows>;
  };
  readonly health: {
    node(name: string): Promise<Rows>;
    checks(service: string): Promise<Rows>;
    state(state: string): Promise<Rows>;
    service(
      options: object,
    ): Promise<readonly { readonly Checks: readonly { readonly CheckID: string }[] }[]>;
  };
  readonly status: { leader(): Promise<string>; peers(): Promise<readonly string[]> };
  watch(options: { readonly method: unknown; readonly options: object }): Watch;
}

export function connectConsul(port: number): Consul {
  const Client = requireClient('consul') as new (options: object) => Consul;
  return new Client({ host: '127.0.0.1', port });
}
