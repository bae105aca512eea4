/** A healthy member's part in a repair: it proves that the cluster works without the damaged one, and replaces its id. */
import { assert } from '@synod/consensus';
import { replacementId, replacementIn } from '../members/replacement-id.ts';
import type { MemberControl } from './member-control.ts';
import { type ControlPorts, catchUp, submit } from './ports.ts';

export interface RepairRequest {
  readonly clusterId: string;
  readonly memberId: string;
  readonly needsNewId: boolean;
}

export type RepairVerdict =
  /** `memberId` is the id to go on with. */
  | { readonly kind: 'granted'; readonly memberId: string }
  | { readonly kind: 'later'; readonly reason: string }
  | { readonly kind: 'never'; readonly reason: string };

/** Shorter than the damaged member waits. */
const VERDICT_TIMEOUT_MS = 4_000;
const NO_QUORUM: RepairVerdict = {
  kind: 'later',
  reason: 'it reaches no quorum, in the cluster or in one of its groups',
};

/** The damaged member does not run while it asks, so every quorum here consists of others. */
export function grantRepair(control: MemberControl, request: RepairRequest): Promise<RepairVerdict> {
  const { cluster, sleep } = control.ports;
  const late = sleep(VERDICT_TIMEOUT_MS * cluster.service.distanceFactor).then(() => NO_QUORUM);
  const verdict = judge(control, request);
  // A verdict that comes late must not hide a bug.
  control.ports.inBackground(verdict);
  return Promise.race([verdict, late]);
}

async function judge({ ports, departures }: MemberControl, request: RepairRequest): Promise<RepairVerdict> {
  const { cluster, reaches } = ports;
  if (request.clusterId !== cluster.service.clusterId)
    return { kind: 'later', reason: 'it belongs to another cluster' };
  if (!(await catchUp(cluster))) return NO_QUORUM;
  const { directory } = cluster.machine;
  const holder = directory.member(request.memberId) ?? replacementIn(directory.list(), request.memberId);
  if (holder === undefined) return { kind: 'never', reason: 'this member has been removed from the cluster' };
  const { id, name } = holder;
  if (reaches(id)) return stillRuns(id);
  const isReplaced = id !== request.memberId;
  // The answer to an earlier request was lost. A member without a name has never been a voter (G3).
  if (isReplaced && name === '') return { kind: 'granted', memberId: id };
  const group = await departures.groupWithoutQuorum(id);
  if (group !== undefined) return { kind: 'later', reason: `it reaches no quorum of the group ${group}` };
  // The reads may have taken long, and another member may have answered a repeated request.
  if (reaches(id)) return stillRuns(id);
  if (!request.needsNewId && !isReplaced) return { kind: 'granted', memberId: id };
  if (departures.hasLastCopy(id)) return { kind: 'later', reason: 'it reaches no other copy of some files' };
  return replace(ports, id);
}

function stillRuns(id: string): RepairVerdict {
  return { kind: 'later', reason: `member ${id} still runs, with another data directory` };
}

async function replace({ cluster, log }: ControlPorts, id: string): Promise<RepairVerdict> {
  assert(id !== cluster.service.memberId, 'a member grants no repair of itself');
  const result = await submit(cluster, { module: 'members', kind: 'replace', id });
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
