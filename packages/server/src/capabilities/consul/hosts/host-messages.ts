/** What `synod agent` and the members say to each other, as JSON. Their releases may differ, so only add optional fields. */
import { ownService } from '@synod/client/own-calls.ts';
import type { CatalogueCheck, CatalogueService } from '@synod/coordination';
import type { HealthyInstance, NamedNode } from '../dns/name-source.ts';

/** The routes that only agents call. An agent passes no client's request on to them. */
export const HOST_API = '/v1/host/';
export const AGENT_CALLS = ownService<{ enrol(input: AgentEnrolment): Pick<AgentEnrolment, 'name'> }>({
  name: 'join-agent',
  actions: { enrol: { access: 'token', audit: ['name'] } },
});

export interface HostDescription {
  readonly address: string;
  readonly meta: Readonly<Record<string, string>>;
}

export interface AgentEnrolment extends HostDescription {
  readonly name: string;
  /** A random UUID. The agent chooses it, so that the call can be repeated. */
  readonly secret: string;
  /** That of an earlier enrolment, which proves that the name is this agent's. */
  readonly formerSecret?: string | undefined;
  /** The name is only the host name, which cloned machines share. The answer has the `name` that counts. */
  readonly mayRename?: boolean;
}

export interface HostHeartbeatAnswer {
  /** A URL for clients of each voter. */
  readonly endpoints: readonly string[];
}

/** What the catalogue has on the agent's node. */
export interface HostRecords {
  readonly services: readonly CatalogueService[];
  readonly checks: readonly CatalogueCheck[];
}

/** What has changed for DNS since the index that the agent named. */
export interface NameChanges {
  /** Indexes compare only within one origin. An agent that names another one gets everything. */
  readonly origin: string;
  readonly index: number;
  readonly datacenter: string;
  /** All of them, in lower case, if a node may be gone. */
  readonly nodeNames?: readonly string[] | undefined;
  readonly nodes: readonly NamedNode[];
  /** All of them, if a service may be gone. */
  readonly serviceNames?: readonly string[] | undefined;
  readonly services: readonly (readonly [name: string, instances: readonly HealthyInstance[]])[];
  /** Changes with the records of the agent's own node. */
  readonly ownMark: string;
}
