/** Changes of the list of members that a starting member makes by itself, after a recovery or a move. */
import { assert } from '@synod/consensus';
import { PLACEMENT_VERSION, placementsModule } from '../../groups/placements-module.ts';
import type { Command } from '../../machine/commands.ts';
import type { CoordinationMember } from '../../member/coordination-member.ts';
import type { MemberCommand } from '../../members/member-commands.ts';
import type { MemberFacts } from '../../state/values.ts';
import { type ControlPorts, submit } from '../ports.ts';
import type { RecoveryRecord } from './recovery-record.ts';

const RETRY_MS = 100;

/**
 * Removes the lost members, without the care for quorums: they are refused already. The member must have caught up in group 0.
 * Rejects with a message for the operator.
 */
export async function dismissLost(ports: ControlPorts, record: RecoveryRecord): Promise<void> {
  const { cluster: member, log } = ports;
  const { directory } = member.machine;
  const { survivors } = record.facts;
  // O6: observers may have entries that no survivor has.
  while (isRecovering(member, record) && member.observers!.roster.generation > 0) {
    const generation = Math.floor(ports.wallClockMs());
    const outcome = await attempt(ports, { module: 'observers', kind: 'endAll', generation });
    if (outcome === 'stopped') return;
    if (outcome === 'done') break;
  }
  if (survivors !== undefined) {
    const listed = [...directory.list(), ...directory.leaving()].map(({ id }) => id);
    record.update({ lost: listed.filter((id) => !survivors.includes(id)), survivors: undefined });
  }
  if (!(await reinstate(ports, record))) return;
  for (
    let command = nextDismissal(member, record);
    command !== undefined;
    command = nextDismissal(member, record)
  ) {
    const name = directory.member(command.id)?.name;
    assert(
      command.kind === 'promote' || command.id !== member.service.memberId,
      'a survivor does not dismiss itself',
    );
    const outcome = await attempt(ports, command);
    if (outcome === 'stopped') return;
    if (outcome === 'lastVoter')
      throw new Error(
        `the recovery cannot end, because all survivors had been removed from the cluster. A removal can be taken back only from cluster version ${PLACEMENT_VERSION}, and before it is finished. Restore a backup`,
      );
    if (outcome === 'done' && command.kind === 'remove')
      log.warn('removed a member that is gone for good', { 'member-id': command.id, name });
  }
}

/**
 * RC9: takes a survivor's removal back if no other survivor serves clients. The command that lists a namespace's host does that in
 * group 0 too, and every release with placements applies it alike.
 * @returns false if the member has stopped
 */
async function reinstate(ports: ControlPorts, record: RecoveryRecord): Promise<boolean> {
  const { cluster: member, log } = ports;
  const next = () => toReinstate(member, (id) => !record.isLost(id));
  for (let host = next(); host !== undefined; host = next()) {
    const outcome = await attempt(ports, { module: 'namespaces', kind: 'listHost', host });
    if (outcome === 'stopped') return false;
    if (outcome === 'done')
      log.warn('took the removal of a member back, because the recovery needs it', {
        'member-id': host.id,
        name: host.name,
      });
  }
  return true;
}

/** The survivor whose removal a recovery must take back, if there is one. */
export function toReinstate(
  { machine, service }: CoordinationMember,
  isSurvivor: (id: string) => boolean,
): MemberFacts | undefined {
  const { directory, clusterVersion } = machine;
  const survives = ({ id }: MemberFacts): boolean => isSurvivor(id);
  const servesClients = ({ clientUrls }: MemberFacts): boolean => clientUrls.length > 0;
  const staying = directory.list().filter(survives);
  if (staying.length === directory.list().length || staying.some(servesClients)) return undefined;
  if (clusterVersion < PLACEMENT_VERSION) return undefined;
  const removed = directory.leaving().filter(survives);
  const serving = removed.filter(servesClients);
  const candidates = serving.length > 0 || staying.length > 0 ? serving : removed;
  return candidates.find(({ id }) => id === service.memberId) ?? candidates[0];
}

/** Makes this member the holder of a group that it has begun empty. The planner then adds copies. */
export async function placeHere(ports: ControlPorts, name: string): Promise<void> {
  const member = ports.cluster;
  const target = [member.service.memberId];
  const placements = member.machine.state(placementsModule);
  for (
    let known = placements.of(name);
    known?.holders.includes(target[0]!) === false;
    known = placements.of(name)
  ) {
    const move = {
      name,
      edition: known.edition,
      target,
      awaited: target,
      reason: 'a recovery began it empty',
    };
    if ((await attempt(ports, { module: 'placements', kind: 'move', ...move })) === 'stopped') return;
  }
}

/** From the first step of a recovery until the list has no lost member. */
export function isRecovering(member: CoordinationMember, record: RecoveryRecord): boolean {
  const { survivors, lost } = record.facts;
  return survivors !== undefined || (lost.length > 0 && nextDismissal(member, record) !== undefined);
}

/** Undefined: the list has no lost member. */
export function nextDismissal(
  { machine: { directory } }: CoordinationMember,
  record: RecoveryRecord,
): MemberCommand | undefined {
  const isLost = ({ id }: { readonly id: string }): boolean => record.isLost(id);
  const leaving = directory.leaving().find(isLost);
  if (leaving !== undefined) return { module: 'members', kind: 'retire', id: leaving.id };
  const lost = directory.list().find(isLost);
  if (lost === undefined) return undefined;
  const staying = directory.list().filter((one) => !isLost(one));
  const promoted = staying.every(({ isLearner }) => isLearner) ? staying[0] : undefined;
  return promoted === undefined
    ? { module: 'members', kind: 'remove', id: lost.id }
    : { module: 'members', kind: 'promote', id: promoted.id };
}

/** For `--update-peer-urls`: enters this member's addresses into the list. */
export async function updateOwnUrls(ports: ControlPorts, peerUrls: readonly string[]): Promise<void> {
  const { cluster: member, log } = ports;
  const id = member.service.memberId;
  const listed = (): readonly string[] => member.machine.directory.member(id)?.peerUrls ?? peerUrls;
  while (listed().join() !== peerUrls.join()) {
    const outcome = await attempt(ports, { module: 'members', kind: 'update', id, peerUrls });
    if (outcome === 'stopped') return;
    if (outcome === 'done')
      log.info('entered the new peer addresses of this member', { 'peer-urls': peerUrls });
    if (outcome !== 'peerUrlExists') continue;
    // Members that have swapped addresses would wait for each other.
    if (listed().length > 0) await attempt(ports, { module: 'members', kind: 'update', id, peerUrls: [] });
    await ports.sleep(10 * RETRY_MS);
  }
}

/** Pauses after a failure. @returns `done`, or the code of the failure */
async function attempt(ports: ControlPorts, command: Command): Promise<string> {
  const result = await submit(ports.cluster, command);
  if (result.kind !== 'failure' && result.kind !== 'serviceFailure') return 'done';
  await ports.sleep(RETRY_MS);
  return result.kind === 'failure' ? result.reason.code : result.code;
}
