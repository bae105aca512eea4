/** What the SDK and members agree on, so that services in keys and those in Consul's catalogue are one registry. */
import { ownService } from './own-calls.ts';

/** An instance has the key `services/NAME/ADDRESS`. */
export const SERVICE_KEYS = 'services/';
/** Begins the names of the catalogue's nodes whose services are copies of keys. */
export const SDK_NODES = 'synod-sdk-';

export interface ListedInstance {
  readonly address: string;
  readonly metadata?: unknown;
}

/** The input of Synod's own call `services healthy`. */
export interface HealthyQuestion {
  readonly name: string;
  /** The `version` of the last answer. The member then waits for another list, at most for HEALTHY_WAIT_MS. */
  readonly known?: string | undefined;
}

/** The catalogue's instances that the caller may read, without the copies of keys. */
export interface HealthyAnswer {
  readonly version: string;
  readonly instances: readonly ListedInstance[];
}

export const HEALTHY_WAIT_MS = 20_000;

/** Reads a value in the layout of etcd's naming package. Undefined if it is none. */
export function readServiceRecord(value: string): ListedInstance | undefined {
  try {
    const { Addr, Metadata = null } = JSON.parse(value);
    if (typeof Addr !== 'string') return undefined;
    return Metadata === null ? { address: Addr } : { address: Addr, metadata: Metadata };
  } catch {
    return undefined;
  }
}

/** For a service of the catalogue. */
export function isCopyOfKey({ node }: { readonly node: string }): boolean {
  return node.startsWith(SDK_NODES);
}

export function addressOfInstance(host: string, port: number): string {
  if (port === 0) return host;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export const SERVICE_CALLS = ownService<{ healthy(question: HealthyQuestion): HealthyAnswer }>({
  name: 'services',
  actions: { healthy: { access: 'user', needs: { name: 'text' }, audit: 'none' } },
});
