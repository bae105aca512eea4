/** The protocols that a namespace can speak. */
import { CAPABILITIES } from '../capabilities/list.ts';
import type { NamespaceSupport } from '../contract/namespace.ts';

export interface NamespaceProtocol extends NamespaceSupport<unknown> {
  readonly capability: string;
}

/** By the value of `--protocol`. The first one is the default. */
export const PROTOCOLS: ReadonlyMap<string, NamespaceProtocol> = new Map(
  CAPABILITIES.flatMap(({ name, namespace }) =>
    namespace === undefined ? [] : [[namespace.protocol, { ...namespace, capability: name }] as const],
  ),
);

export const [DEFAULT_PROTOCOL = ''] = PROTOCOLS.keys();
