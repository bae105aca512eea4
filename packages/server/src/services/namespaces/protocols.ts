/** The protocols that a namespace can speak. */
import type { Capability } from '../../host/contract/capability.ts';
import type { NamespaceSupport } from '../../host/contract/namespace.ts';

export interface NamespaceProtocol extends NamespaceSupport<unknown> {
  readonly capability: string;
}

/** By the value of `--protocol`. The first one is the default. */
export type NamespaceProtocols = ReadonlyMap<string, NamespaceProtocol>;

export function protocolsOf(capabilities: readonly Capability[]): NamespaceProtocols {
  return new Map(
    capabilities.flatMap(({ name, namespace }) =>
      namespace === undefined ? [] : [[namespace.protocol, { ...namespace, capability: name }] as const],
    ),
  );
}
