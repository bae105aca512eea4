/** Changes of the list of members that a starting member makes by itself, after a recovery or a move. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Command,
  type CommandResult,
  type CoordinationMember,
  MEMBER_CALLER,
  placementsModule,
} from '@synod/coordination';
import type { MemberCommand } from '@synod/coordination/members/member-commands.ts';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { Log } from '../log/log.ts';
import type { RecoveryFile } from './recovery-file.ts';

const RETRY_MS = 100;

/**
 * Removes the lost members, without the care for quorums: they are refused already. The member must have caught up in group 0.
 * Rejects with a message for the operator.
 */
export async function dismissLost(member: CoordinationMember, file: RecoveryFile, log: Log): Promise<void> {
  const { directory } = member.machine;
  const { survivors } = file.facts;
  // O6: observers may have entries that no survivor has.
  while (isRecovering(member, file) && member.observers!.roster.generation > 0) {
    const outcome = await submit(member, { module: 'observers', kind: 'endAll', generation: Date.now() });
    if (outcome === 'stopped') return;
    if (outcome === 'done') break;
  }
  if (survivors !== undefined) {
    const listed = [...directory.list(), ...directory.leaving()].map(({ id }) => id);
    file.update({ lost: listed.filter((id) => !survivors.includes(id)), survivors: undefined });
  }
  for (
    let command = nextDismissal(member, file);
    command !== undefined;
    command = nextDismissal(member, file)
  ) {
    const name = directory.member(command.id)?.name;
    const outcome = await submit(member, command);
    if (outcome === 'stopped') return;
    if (outcome === 'lastVoter')
      throw new Error(
        'the recovery cannot end, because all survivors had been removed from the cluster. Restore a backup',
      );
    if (outcome === 'done' && command.kind === 'remove')
      log.warn('removed a member that is gone for good', { 'member-id': command.id, name });
  }
}

/** Makes this member the holder of a group that it has begun empty. The planner then adds copies. */
export async function placeHere(member: CoordinationMember, name: string): Promise<void> {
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
    if ((await submit(member, { module: 'placements', kind: 'move', ...move })) === 'stopped') return;
  }
}

/** From the first step of a recovery until the list has no lost member. */
export function isRecovering(member: CoordinationMember, file: RecoveryFile): boolean {
  const { survivors, lost } = file.facts;
  return survivors !== undefined || (lost.length > 0 && nextDismissal(member, file) !== undefined);
}

/** Undefined: the list has no lost member. */
export function nextDismissal(
  { machine: { directory } }: CoordinationMember,
  file: RecoveryFile,
): MemberCommand | undefined {
  const isLost = ({ id }: { readonly id: string }): boolean => file.isLost(id);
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
export async function updateOwnUrls(
  member: CoordinationMember,
  peerUrls: readonly string[],
  log: Log,
): Promise<void> {
  const id = member.service.memberId;
  const listed = (): readonly string[] => member.machine.directory.member(id)?.peerUrls ?? peerUrls;
  while (listed().join() !== peerUrls.join()) {
    const outcome = await submit(member, { module: 'members', kind: 'update', id, peerUrls });
    if (outcome === 'stopped') return;
    if (outcome === 'done')
      log.info('entered the new peer addresses of this member', { 'peer-urls': peerUrls });
    if (outcome !== 'peerUrlExists') continue;
    // Members that have swapped addresses would wait for each other.
    if (listed().length > 0) await submit(member, { module: 'members', kind: 'update', id, peerUrls: [] });
    await delay(10 * RETRY_MS, undefined, { ref: false });
  }
}

/** Pauses after a failure. @returns `done`, or the code of the failure */
async function submit({ service }: CoordinationMember, command: Command): Promise<string> {
  const result = await new Promise<CommandResult | ServiceFailure>((complete) =>
    service.submit(command, { complete }, MEMBER_CALLER),
  );
  if (result.kind !== 'failure' && result.kind !== 'serviceFailure') return 'done';
  await delay(RETRY_MS, undefined, { ref: false });
  return result.kind === 'failure' ? result.reason.code : result.code;
}
