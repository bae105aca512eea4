/** The commands of the catalogue, and what comes of them. */
import type { CheckStatus } from '../sessions/node-checks.ts';
import type { Revision } from '../state/values.ts';
import type { CatalogueCheck, CatalogueNode, CatalogueService } from './catalogue-records.ts';
import type { Stored } from './record-table.ts';

/**
 * One change. `index`: it fails unless the record's modify index is this one; 0: unless there is none. Undefined: it always goes
 * through.
 */
export type CatalogueStep =
  | { readonly kind: 'setNode'; readonly node: CatalogueNode; readonly index?: number | undefined }
  /** Creates the node unless it exists. */
  | { readonly kind: 'ensureNode'; readonly node: CatalogueNode }
  | { readonly kind: 'setService'; readonly service: CatalogueService; readonly index?: number | undefined }
  | {
      readonly kind: 'setCheck';
      readonly check: CatalogueCheck;
      readonly index?: number | undefined;
      /** An existing check keeps its status and output, because a new definition is no new result. */
      readonly keepsStatus?: boolean | undefined;
    }
  /** Removes the node with everything on it. */
  | { readonly kind: 'removeNode'; readonly node: string; readonly index?: number | undefined }
  /** Removes the node if nothing is on it but the check of its reachability, and it has neither an agent nor a session. */
  | { readonly kind: 'releaseNode'; readonly node: string }
  /** Removes the service with its checks. */
  | {
      readonly kind: 'removeService';
      readonly node: string;
      readonly id: string;
      readonly index?: number | undefined;
    }
  | {
      readonly kind: 'removeCheck';
      readonly node: string;
      readonly id: string;
      readonly index?: number | undefined;
    }
  /** Removes the checks of a service that are not among these. */
  | {
      readonly kind: 'keepChecks';
      readonly node: string;
      readonly serviceId: string;
      readonly ids: readonly string[];
    };

export interface CheckReport {
  readonly node: string;
  readonly id: string;
  readonly status: CheckStatus;
  readonly output: string;
}

export interface CheckAtIndex {
  readonly node: string;
  readonly id: string;
  /** The check's modify index when the leader decided. The command leaves a check alone that has changed since. */
  readonly index: number;
}

export type CatalogueCommand =
  /** All steps or none. Later steps see earlier ones. */
  | { readonly module: 'catalogue'; readonly kind: 'change'; readonly steps: readonly CatalogueStep[] }
  /**
   * Results of checks. `assignment`: the one in which a member ran them; results of an older one are void. 0: a client told them.
   */
  | {
      readonly module: 'catalogue';
      readonly kind: 'report';
      readonly assignment: number;
      readonly reports: readonly CheckReport[];
    }
  /**
   * The leader of `epoch` says which members it does not hear. Others run their checks. The command also ends the right of earlier
   * leaders to end anything.
   */
  | {
      readonly module: 'catalogue';
      readonly kind: 'assign';
      readonly epoch: number;
      readonly silent: readonly string[];
    }
  /** By the clock of the leader of `epoch`, no client has reported these checks within their TTL. */
  | {
      readonly module: 'catalogue';
      readonly kind: 'expire';
      readonly epoch: number;
      readonly checks: readonly CheckAtIndex[];
    }
  /** By the clock of the leader of `epoch`, these checks have been critical for too long: removes their services. */
  | {
      readonly module: 'catalogue';
      readonly kind: 'reap';
      readonly epoch: number;
      readonly checks: readonly CheckAtIndex[];
    }
  | { readonly module: 'catalogue'; readonly kind: 'announce'; readonly event: CatalogueEvent };

/** A message from one client to all others. Members keep the last ones in memory only. */
export interface CatalogueEvent {
  /** Random, as 16 hex digits. */
  readonly seed: string;
  readonly name: string;
  /** As latin1. */
  readonly payload: string;
  /** Regular expressions for the nodes that are meant. Empty: all. */
  readonly nodeFilter: string;
  readonly serviceFilter: string;
  readonly tagFilter: string;
}

/** An event with its index: that of its log entry. */
export interface HeardEvent extends CatalogueEvent {
  readonly index: number;
}

export interface CatalogueChanged {
  readonly kind: 'catalogueChanged';
  /** The catalogue's index after the command; for an event its own. */
  readonly index: number;
  readonly revision: Revision;
}

/** Why a step cannot be taken. */
export type StepFailure =
  | { readonly code: 'nodeNotFound'; readonly node: string }
  | { readonly code: 'serviceNotFound'; readonly node: string; readonly id: string }
  /** The record has another modify index than the step expects. */
  | { readonly code: 'indexStale' };

/** `step` counts from 0. */
export type CatalogueFailure = StepFailure & { readonly step: number };

/** Names a node, or a service or check on it. */
export interface RecordName {
  readonly kind: 'node' | 'service' | 'check';
  /** For a node, its id will do too. */
  readonly node: string;
  /** Empty for a node. */
  readonly id: string;
}

/** A part of a batch: takes the step, and then reads the record, which must exist. */
export interface CatalogueOperation {
  readonly step: CatalogueStep | undefined;
  readonly read: RecordName | undefined;
}

export type FoundRecord =
  | { readonly kind: 'node'; readonly record: Stored<CatalogueNode> }
  | { readonly kind: 'service'; readonly record: Stored<CatalogueService> }
  | {
      readonly kind: 'check';
      readonly record: Stored<CatalogueCheck>;
      readonly service: CatalogueService | undefined;
    };

export type CatalogueOutcome =
  | { readonly kind: 'done'; readonly found: FoundRecord | undefined }
  | { readonly kind: 'refused'; readonly why: StepFailure | { readonly code: 'recordAbsent' } };

/** No step was taken. */
export interface CatalogueRefused {
  readonly kind: 'catalogueRefused';
  readonly reason: CatalogueFailure;
  readonly revision: Revision;
}

export type CatalogueResult = CatalogueChanged | CatalogueRefused;
