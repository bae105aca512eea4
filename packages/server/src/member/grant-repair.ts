/** A healthy member's part in a repair: it proves that the cluster works without the damaged one, and replaces its id. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type CommandResult,
  type CoordinationMember,
  MEMBER_CALLER,
  replacementId,
  replacementIn,
} from '@synod/coordination';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { MemberGroups } from '../groups/member-groups.ts';
import type { Log } from '../log/log.ts';
import type { RepairRequest, RepairVerdict } from '../transport/cluster-question.ts';

/** Shorter than the damaged member waits. */
const VERDICT_TIMEOUT_MS = 4_000;
const NO_QUORUM: RepairVerdict = {
  kind: 'later',
  reason: 'it reaches no quorum, in the cluster or in one of its groups',
};

export interface GrantingParts {
  readonly member: CoordinationMember;
  readonly groups: MemberGroups;
  readonly isConnected: (peer: string) => boolean;
  readonly log: Log;
}

/** The damaged member does not run while it asks, so every quorum here consists of others. */
export function grantRepair(request: RepairRequest, parts: GrantingParts): Promise<RepairVerdict> {
  const timeoutMs = VERDICT_TIMEOUT_MS * parts.member.service.distanceFactor;
  return Promise.race([judge(request, parts), delay(timeoutMs, NO_QUORUM, { ref: false })]);
}

async function judge(request: RepairRequest, parts: GrantingParts): Promise<RepairVerdict> {
  const { service, machine } = parts.member;
  if (request.clusterId !== service.clusterId)
    return { kind: 'later', reason: 'it belongs to another cluster' };
  const read = await new Promise<{ kind: string }>((complete) => service.members(true, { complete }));
  if (read.kind === 'serviceFailure') return NO_QUORUM;
  const { directory } = machine;
  const holder = directory.member(request.memberId) ?? replacementIn(directory.list(), request.memberId);
  if (holder === undefined) return { kind: 'never', reason: 'this member has been removed from the cluster' };
  const { id, name } = holder;
  if (id === service.memberId || parts.isConnected(id)) return stillRuns(id);
  const isReplaced = id !== request.memberId;
  // The answer to an earlier request was lost. A member without a name has never been a voter (G3).
  if (isReplaced && name === '') return { kind: 'granted', memberId: id };
  const group = await parts.groups.withoutQuorum(id);
  if (group !== undefined) return { kind: 'later', reason: `it reaches no quorum of the group ${group}` };
  // The reads may have taken long, and another member may have answered a repeated request.
  if (parts.isConnected(id)) return stillRuns(id);
  if (!request.needsNewId && !isReplaced) return { kind: 'granted', memberId: id };
  if (parts.groups.hasLastCopy(id))
    return { kind: 'later', reason: 'it reaches no other copy of some files' };
  return replace(id, parts);
}

function stillRuns(id: string): RepairVerdict {
  return { kind: 'later', reason: `member ${id} still runs, with another data directory` };
}

async function replace(id: string, { member, log }: GrantingParts): Promise<RepairVerdict> {
  const result = await new Promise<CommandResult | ServiceFailure>((complete) =>
    member.service.submit({ module: 'members', kind: 'replace', id }, { complete }, MEMBER_CALLER),
  );
  if (result.kind === 'serviceFailure') return NO_QUORUM;
  if (result.kind === 'failure')
    return result.reason.code === 'clusterVersionTooLow'
      ? { kind: 'never', reason: 'some members have run only an older release, which cannot repair' }
      : { kind: 'later', reason: 'the list of members changed meanwhile' };
  const memberId = replacementId(id);
  log.warn('gave a new id to a member whose journal is damaged', {
    'old-member-id': id,
    'member-id': memberId,
  });
  return { kind: 'granted', memberId };
}
