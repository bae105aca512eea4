/** What other packages may use of the state machine and the service over it. Protocols use service/service-api.ts. */
export * from './alarms/alarm.ts';
export type { Role, User } from './auth/accounts.ts';
export * from './auth/auth-commands.ts';
export * from './auth/guarded-names.ts';
export type { Rights } from './auth/rights.ts';
export * from './backend/backend.ts';
export * from './backend/memory-backend.ts';
export * from './batches/batch-commands.ts';
export type { Catalogue } from './catalogue/catalogue.ts';
export * from './catalogue/catalogue-commands.ts';
export { catalogueModule } from './catalogue/catalogue-module.ts';
export * from './catalogue/catalogue-records.ts';
export { ownerOfCheck } from './catalogue/catalogue-rights.ts';
export { serviceTopic } from './catalogue/catalogue-store.ts';
export * from './catalogue/check-renewal.ts';
export * from './catalogue/check-texts.ts';
export { onNode, plain, type Stored } from './catalogue/record-table.ts';
export * from './groups/groups-module.ts';
export * from './groups/placements-module.ts';
export type * from './keyspace/history.ts';
/** The name in the first release. */
export type { HistoryChunkLimits as ChunkLimits } from './keyspace/history.ts';
export * from './keyspace/keyspace.ts';
/** The names in the first release. */
export type {
  KeyPutResult as PutResult,
  KeyTransactionResult as TransactionResult,
} from './keyspace/keyspace-commands.ts';
export * from './keyspace/keyspace-commands.ts';
export { hasBounds, isWithinBounds, recordOrder, withoutValue } from './keyspace/range.ts';
export { KeyspaceTally } from './keyspace/store.ts';
export * from './leases/lease-clock.ts';
export * from './leases/lease-commands.ts';
export * from './leases/leases.ts';
/** The name in the first release. */
export { Leases as LeaseModule } from './leases/leases.ts';
export { TURN_IS_OVER, WATCH_LIMITS, type WatchLimits } from './limits.ts';
export * from './machine/backup-image.ts';
export * from './machine/command-codec.ts';
export * from './machine/commands.ts';
export * from './machine/machine.ts';
export * from './machine/machine-api.ts';
export * from './machine/registry.ts';
export { callsWithoutState } from './member/calls-without-state.ts';
export * from './member/coordination-member.ts';
export * from './member/coordination-member-parts.ts';
export * from './member/leaderless-notice.ts';
export * from './member/paces.ts';
export * from './members/member-commands.ts';
export { REPAIR_VERSION } from './members/members-module.ts';
export * from './members/replacement-id.ts';
export * from './observers/observers-module.ts';
export * from './order/sorting.ts';
export type { AutoCompactionPlan } from './service/auto-compaction.ts';
export * from './service/copy-steps.ts';
export {
  type CorruptionCheckPlan,
  NO_CORRUPTION_CHECKS,
} from './service/corruption-checks/corruption-checks.ts';
export * from './service/corruption-checks/corruption-event.ts';
export { verdictOf } from './service/corruption-checks/judgement.ts';
export { GroupKeeper } from './service/group-keeper.ts';
export * from './service/machine-outputs.ts';
export * from './service/member-measurements.ts';
export * from './service/member-service.ts';
export { MembershipSteps } from './service/membership-keeper.ts';
export type { ObserverPresence, ObserverSighting } from './service/observers/sighting.ts';
export * from './service/piece-queue.ts';
export type { PlacementAccount, PlacementMove } from './service/placement/leader-placement.ts';
export type { Advantage, Merit } from './service/placement/merit.ts';
export { DEFAULT_LEADER_RANK, type Hindrance } from './service/placement/voter-report.ts';
export * from './service/simple-tokens.ts';
export { AgreedTransport } from './service/version-agreement.ts';
export * from './sessions/node-checks.ts';
export * from './sessions/session-commands.ts';
export * from './state/apply-meter.ts';
export * from './state/caller.ts';
/** The name in the first release. */
export { MEMBER_CALLER as OWN_RESOLVE } from './state/caller.ts';
export { beginEmptyAt, readMeta } from './state/meta-row.ts';
export * from './state/state-changes.ts';
export * from './state/state-module.ts';
export * from './state/values.ts';
export * from './versions/versions-module.ts';
export { StoredEvents } from './watches/stored-events.ts';
export * from './watches/watch.ts';
export * from './watches/watch-hub.ts';
export * from './watches/watch-stream.ts';
/** The name in the first release. */
export { HubStream as WatchStream } from './watches/watch-stream.ts';
