/** What all requests to one member share. */

import type { ObserverFacts } from '@synod/coordination/observers/observers-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { Follow } from '../../../host/service-calls.ts';
import type { OutputPace } from '../checks/check-output.ts';

export interface ConsulMember {
  readonly service: CoordinationService;
  readonly follow: Follow;
  readonly log: Log;
  /** The only one that this cluster answers for. */
  readonly datacenter: string;
  /** The member's name, which is also that of its node. */
  readonly nodeName: string;
  /** A UUID made from the member's id. */
  readonly nodeId: string;
  /** Then clients take it for a client agent, and not for a server. */
  readonly isObserver: boolean;
  /** It serves a namespace, which may move to other members. */
  readonly isNamespace?: boolean;
  readonly observers: () => readonly ObserverFacts[];
  readonly agent: AgentSettings;
}

/** What a member is to the services that register with it. */
export interface AgentSettings {
  /** The address of the member's own node. */
  readonly address: string;
  /** What the operator says about the member's machine. */
  readonly nodeMeta: readonly { readonly name: string; readonly value: string }[];
  /** Whether clients may register checks that run programs on this machine. */
  readonly allowsScripts: boolean;
  readonly runsChecks: boolean;
  /** Whether clients on other machines get nodes of their own. */
  readonly hasNodesForClients: boolean;
  readonly outputs: OutputPace;
}

/** The release whose API members serve. Clients choose their features by it. */
export const CONSUL_VERSION = '1.22.0';
