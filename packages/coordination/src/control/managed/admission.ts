/** How a machine with a token becomes a member (MC6). */
import { assert } from '@synod/consensus';
import type { Failure } from '../../machine/commands.ts';
import type { MembersChanged, ServiceFailure } from '../../service/service-api.ts';
import { MEMBER_CALLER } from '../../state/caller.ts';
import { isPlainLearner, type MemberFacts } from '../../state/values.ts';
import type { MemberControl } from '../member-control.ts';
import { type ControlPorts, ControlRefusal, requireDone, submit } from '../ports.ts';
import { MANAGED, standingsOf } from './standings.ts';

/** Machines may join at the same time, and one that gave up must not block the next. */
const JOINING_MAX = 16;

/** What to do if a member that was taken for dead runs, or is needed. */
export interface Remedies {
  readonly runs: string;
  isNeeded(id: string): string;
}

const JOINING_REMEDIES: Remedies = {
  runs: 'Give this machine another --name, or stop that member to replace it.',
  isNeeded: (id) =>
    `Start the old member with its data directory. If the directory is lost, run \`synod member remove ${id}\`, and join again.`,
};

export interface Newcomer {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The id of the first, second and so on machine of this name. */
  idAt(count: number): string;
}

/** The machine enters as a learner, so one that never arrives costs no quorum. Resolves to its id. Rejects with ControlRefusal. */
export async function admit(control: MemberControl, { name, peerUrls, idAt }: Newcomer): Promise<string> {
  const { cluster, log } = control.ports;
  const { directory } = cluster.machine;
  // A member has no name until it has started. Its id follows from the name, so of two machines with one name only one gets in.
  const idOfName = (count = 0): string =>
    directory.standing(idAt(count)) === undefined || directory.member(idAt(count)) !== undefined
      ? idAt(count)
      : idOfName(count + 1);
  const members = directory.list();
  const neighbour = members.find((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
  if (neighbour !== undefined && neighbour.name !== '' && neighbour.name !== name)
    throw new ControlRefusal(
      'failedPrecondition',
      `the member ${neighbour.name} has the address ${peerUrls}. To replace it, join with --name ${neighbour.name}. Otherwise give another --address or --base-port.`,
    );
  const former = members.filter((one) => one.name === name || one.id === idOfName() || one === neighbour);
  for (const member of former) {
    await removeDead(control, member, JOINING_REMEDIES);
    log.warn('removed a dead member, because another machine joins in its place', {
      name: member.name,
      'member-id': member.id,
    });
  }
  const id = idOfName();
  assert(!former.some((member) => member.id === id), 'MC6: an empty disk gets a new id');
  const command = { kind: 'add', id, peerUrls, isLearner: true, learnersMax: JOINING_MAX } as const;
  requireDone(await submit(cluster, { module: 'members', ...command }));
  log.info('a machine joins with a token', { name, 'member-id': id, 'peer-urls': peerUrls });
  return id;
}

/** Only if no member has a link to it, and everything is served without it. Rejects with ControlRefusal. */
export async function removeDead(
  { ports, departures }: MemberControl,
  dead: MemberFacts,
  remedies: Remedies,
): Promise<void> {
  const { id, name, peerUrls } = dead;
  const members = await standingsOf(ports);
  const runs = `the member ${name || id} still runs at ${peerUrls}. ${remedies.runs}`;
  if (members.some((member) => member.id === id && member.standing !== undefined))
    throw new ControlRefusal('failedPrecondition', runs);
  // The links of a machine that has just died last some seconds, so the caller tries again.
  if (members.some(({ standing }) => standing?.reaches.includes(id)))
    throw new ControlRefusal('unavailable', runs);
  const objections = isPlainLearner(dead) ? [] : await departures.objectToReplacement([id]);
  if (objections.length > 0)
    throw new ControlRefusal(
      'unavailable',
      `the cluster may still need the data of ${name}. ${objections.join(' ')} ${remedies.isNeeded(id)}`,
    );
  await removeMember(ports, id);
}

/** With the guards of `synod member remove`. Rejects with ControlRefusal. */
export async function removeMember({ cluster }: ControlPorts, id: string): Promise<void> {
  requireDone(
    await new Promise<MembersChanged | Failure | ServiceFailure>((complete) =>
      cluster.service.removeMember(id, { complete }, MEMBER_CALLER),
    ),
  );
}

/** A learner votes only when it has caught up. The log also arrives behind a firewall, but files and other streams do not. */
export async function askForRole(
  { cluster, members }: ControlPorts,
  votersWanted: number | undefined,
): Promise<void> {
  const { knownLeader: leader, service, machine } = cluster;
  const id = service.memberId;
  if (leader === undefined) return;
  const isReached = await members.ask(leader, MANAGED.callBack, id).then(
    () => true,
    () => false,
  );
  const listed = machine.directory.member(id);
  // A member that is being removed needs no role.
  if (listed === undefined) return;
  if (!isReached)
    throw new Error(
      `the leader cannot connect to ${listed.peerUrls}, so this member gets no vote. Open its firewall, or correct --address`,
    );
  if (votersWanted === undefined)
    await new Promise((complete) => service.promoteMember(id, { complete }, MEMBER_CALLER));
  else await submit(cluster, { module: 'autopilot', kind: 'enlist', id, votersWanted });
}
