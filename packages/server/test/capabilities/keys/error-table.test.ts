/** Errors that etcd has too have etcd's code and text, by the table of etcd's errors. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WIRE_ERRORS } from '@synod/client/test/wire/wire-tables.ts';
import { ETCD_ERRORS, type EtcdErrorCode } from '../../../src/capabilities/keys/calls/error-table.ts';

const GRPC_NUMBERS: Readonly<Record<string, number>> = {
  Canceled: 1,
  InvalidArgument: 3,
  DeadlineExceeded: 4,
  NotFound: 5,
  PermissionDenied: 7,
  ResourceExhausted: 8,
  FailedPrecondition: 9,
  OutOfRange: 11,
  Unavailable: 14,
  DataLoss: 15,
  Unauthenticated: 16,
};

/** Each error with its name in etcd; undefined if the text is gRPC's. Total, so that a new error must be added. */
const NAMES: Readonly<Record<EtcdErrorCode, string | undefined>> = {
  emptyKey: 'ErrGRPCEmptyKey',
  emptyOperation: 'ErrGRPCKeyNotFound',
  valueProvided: 'ErrGRPCValueProvided',
  leaseProvided: 'ErrGRPCLeaseProvided',
  tooManyOperations: 'ErrGRPCTooManyOps',
  transactionLooksAtTooMany: undefined,
  duplicateKey: 'ErrGRPCDuplicateKey',
  clusterVersionTooLow: 'ErrGRPCNotCapable',
  invalidSortOption: 'ErrGRPCInvalidSortOption',
  invalidAuthToken: 'ErrGRPCInvalidAuthToken',
  permissionNotGiven: 'ErrGRPCPermissionNotGiven',
  userHasNoPassword: undefined,
  passwordTooLong: undefined,
  tokenCannotBeSigned: undefined,
  malformedRequest: undefined,
  malformedStreamMessage: undefined,
  keyNotFound: 'ErrGRPCKeyNotFound',
  revisionCompacted: 'ErrGRPCCompacted',
  revisionInFuture: 'ErrGRPCFutureRev',
  leaseNotFound: 'ErrGRPCLeaseNotFound',
  leaseExists: 'ErrGRPCLeaseExist',
  leaseTtlTooLarge: 'ErrGRPCLeaseTTLTooLarge',
  userEmpty: 'ErrGRPCUserEmpty',
  permissionDenied: 'ErrGRPCPermissionDenied',
  authRevisionOld: 'ErrGRPCAuthOldRevision',
  authNotEnabled: 'ErrGRPCAuthNotEnabled',
  authenticationFailed: 'ErrGRPCAuthFailed',
  rootUserMissing: 'ErrGRPCRootUserNotExist',
  rootRoleMissing: 'ErrGRPCRootRoleNotExist',
  userExists: 'ErrGRPCUserAlreadyExist',
  userNotFound: 'ErrGRPCUserNotFound',
  roleEmpty: 'ErrGRPCRoleEmpty',
  roleExists: 'ErrGRPCRoleAlreadyExist',
  roleNotFound: 'ErrGRPCRoleNotFound',
  roleNotGranted: 'ErrGRPCRoleNotGranted',
  permissionNotGranted: 'ErrGRPCPermissionNotGranted',
  authManagementInvalid: 'ErrGRPCInvalidAuthMgmt',
  duplicateProposal: 'ErrGRPCTimeout',
  unknownCommand: 'ErrGRPCNotCapable',
  noLeader: 'ErrGRPCNoLeader',
  notLeader: 'ErrGRPCNotLeader',
  leaderChanged: 'ErrGRPCLeaderChanged',
  stopped: 'ErrGRPCStopped',
  timeout: 'ErrGRPCTimeout',
  timeoutLeaderFailed: 'ErrGRPCTimeoutDueToLeaderFail',
  timeoutConnectionLost: 'ErrGRPCTimeoutDueToConnectionLost',
  timeoutWaitingForApply: 'ErrGRPCTimeoutWaitAppliedIndex',
  badLeaderTransferee: 'ErrGRPCBadLeaderTransferee',
  transfereeOfRankZero: undefined,
  leaderTransferFailed: undefined,
  tooManyRequests: 'ErrGRPCRequestTooManyRequests',
  requestTooLarge: 'ErrGRPCRequestTooLarge',
  learner: 'ErrGRPCNotSupportedForLearner',
  memberExists: 'ErrGRPCMemberExist',
  peerUrlExists: 'ErrGRPCPeerURLExist',
  memberNotFound: 'ErrGRPCMemberNotFound',
  memberNotLearner: 'ErrGRPCMemberNotLearner',
  tooManyLearners: 'ErrGRPCTooManyLearners',
  lastVoter: 'ErrGRPCMemberNotEnoughStarted',
  notEnoughStarted: 'ErrGRPCMemberNotEnoughStarted',
  unhealthy: 'ErrGRPCUnhealthy',
  learnerNotReady: 'ErrGRPCLearnerNotReady',
  badMemberUrls: 'ErrGRPCMemberBadURLs',
  noSpace: 'ErrGRPCNoSpace',
  corrupt: 'ErrGRPCCorrupt',
};

/** Errors that etcd 3.7.4 sends as UNKNOWN, against its own table. */
const SENT_AS_UNKNOWN = new Set(['ErrGRPCMemberNotEnoughStarted']);
const UNKNOWN = 2;

test('every error has etcd’s code and text', () => {
  const byName = new Map(WIRE_ERRORS.map((error) => [error.name, error]));
  for (const [code, name] of Object.entries(NAMES)) {
    if (name === undefined) continue;
    const expected = byName.get(name);
    assert.ok(expected, `${name} is in etcd's table`);
    assert.deepEqual(
      ETCD_ERRORS[code as EtcdErrorCode],
      { grpcCode: SENT_AS_UNKNOWN.has(name) ? UNKNOWN : GRPC_NUMBERS[expected.code], text: expected.text },
      code,
    );
  }
});
