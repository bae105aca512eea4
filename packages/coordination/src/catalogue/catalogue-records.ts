/** What the catalogue knows: nodes, the services on them, and the health checks of both. Also their bytes. */

import {
  COUNT,
  type FieldCodec,
  FLAG,
  fieldsOf,
  listOf,
  oneOf,
  optional,
} from '@synod/consensus/bytes/fields.ts';
import type { CheckStatus } from '../sessions/node-checks.ts';
import { TEXT } from '../state/field-codec.ts';

/** Names and values, sorted by name. */
export type Pairs = readonly Pair[];

export interface Pair {
  readonly name: string;
  readonly value: string;
}

/** A machine that services run on, as clients describe it. Not a member, though a member may describe its own machine. */
export interface CatalogueNode {
  /** Unique; upper and lower case count as equal, as in all names and ids here. */
  readonly name: string;
  /** A UUID, or empty. */
  readonly id: string;
  /** An IP address or a host name. */
  readonly address: string;
  readonly taggedAddresses: Pairs | undefined;
  readonly meta: Pairs | undefined;
  /** The member that runs on this machine and runs health checks, as 16 hex digits; or empty. */
  readonly member: string;
}

export interface TaggedAddress {
  readonly name: string;
  readonly address: string;
  readonly port: number;
}

/** One instance of a service. */
export interface CatalogueService {
  readonly node: string;
  /** Unique on its node. */
  readonly id: string;
  readonly name: string;
  readonly kind: string;
  readonly tags: readonly string[];
  /** Empty: that of the node. */
  readonly address: string;
  readonly port: number;
  readonly socketPath: string;
  readonly taggedAddresses: readonly TaggedAddress[];
  readonly meta: Pairs | undefined;
  readonly passingWeight: number;
  readonly warningWeight: number;
  readonly enableTagOverride: boolean;
  /** What only the protocol knows of the service, as it wrote it. */
  readonly details: string;
}

/** How a check gets its results. Without it, clients report them. */
export interface CheckRun {
  /** The member that took the registration. Empty: the node's agent did. */
  readonly home: string;
  /** Whether another member may run the check while its home is silent. */
  readonly isMovable: boolean;
  /** Above 0: a client reports, and the check turns critical when it has not for so long. */
  readonly ttlMs: number;
  /** Above 0: the service is removed once the check has been critical for so long. */
  readonly deregisterAfterMs: number;
}

export interface CatalogueCheck {
  readonly node: string;
  /** Unique on its node. */
  readonly id: string;
  readonly name: string;
  readonly status: CheckStatus;
  readonly notes: string;
  readonly output: string;
  /** Empty: a check of the node, which counts for all services on it. */
  readonly serviceId: string;
  /** What is checked, such as `http`. */
  readonly type: string;
  readonly interval: string;
  readonly timeout: string;
  /** What the member that runs the check needs to know, as the protocol wrote it. */
  readonly definition: string;
  readonly run: CheckRun | undefined;
}

export const CHECK_STATUS: FieldCodec<CheckStatus> = oneOf('passing', 'warning', 'critical');

const PAIRS: FieldCodec<Pairs> = listOf(fieldsOf<Pair>({ name: TEXT, value: TEXT }));

export const NODE: FieldCodec<CatalogueNode> = fieldsOf<CatalogueNode>({
  name: TEXT,
  id: TEXT,
  address: TEXT,
  taggedAddresses: optional(PAIRS),
  meta: optional(PAIRS),
  member: TEXT,
});

export const SERVICE: FieldCodec<CatalogueService> = fieldsOf<CatalogueService>({
  node: TEXT,
  id: TEXT,
  name: TEXT,
  kind: TEXT,
  tags: listOf(TEXT),
  address: TEXT,
  port: COUNT,
  socketPath: TEXT,
  taggedAddresses: listOf(fieldsOf<TaggedAddress>({ name: TEXT, address: TEXT, port: COUNT })),
  meta: optional(PAIRS),
  passingWeight: COUNT,
  warningWeight: COUNT,
  enableTagOverride: FLAG,
  details: TEXT,
});

export const CHECK: FieldCodec<CatalogueCheck> = fieldsOf<CatalogueCheck>({
  node: TEXT,
  id: TEXT,
  name: TEXT,
  status: CHECK_STATUS,
  notes: TEXT,
  output: TEXT,
  serviceId: TEXT,
  type: TEXT,
  interval: TEXT,
  timeout: TEXT,
  definition: TEXT,
  run: optional(fieldsOf<CheckRun>({ home: TEXT, isMovable: FLAG, ttlMs: COUNT, deregisterAfterMs: COUNT })),
});
