/** A member's answers to `synod join`. `show` changes nothing, so the new machine can check itself before it enters. */

import { hash } from 'node:crypto';
import type { ProtocolName } from '@synod/consensus';
import { type Failure, isPlainLearner, MEMBER_CALLER, type MemberFacts } from '@synod/coordination';
import { membersModule } from '@synod/coordination/members/members-module.ts';
import { ENDED_LIFE } from '@synod/coordination/observers/observers-module.ts';
import type { MembersChanged, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { type ClusterSetup, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { urlsOf } from '../flags/flag-values.ts';
import { forgetIfAbsent, isAbsent } from '../health/observer-list.ts';
import { membersOf } from '../host/health.ts';
import type { Host } from '../host/host.ts';
import { answered, type OwnCall, OwnCallError, textIn } from '../host/own-calls.ts';
import { read, submit } from '../host/service-calls.ts';
import { admitByToken } from '../joining/token-check.ts';
import { failuresBesideDisks, standingsOf } from './standings.ts';

export interface JoinOffer {
  readonly consensus: ProtocolName;
  readonly clusterVersion: number;
  readonly setup: ClusterSetup;
}

export interface JoinWelcome extends JoinOffer {
  readonly passphrases: readonly string[];
  /** For `--initial-cluster`. */
  readonly members: string;
}

export interface ObserverWelcome extends JoinOffer {
  readonly passphrases: readonly string[];
  readonly peerUrls: readonly string[];
}

/** Machines may join at the same time, and one that gave up must not block the next. */
const JOINING_MAX = 16;

export async function answerJoinCall(host: Host, call: OwnCall): Promise<JoinOffer | JoinWelcome> {
  if (call.action === 'observe') return await welcomeObserver(host, call);
  await admitByToken(host, call, 'voter');
  if (call.action === 'show') return await offerOf(host);
  if (call.action !== 'enter')
    throw new OwnCallError(STATUS.unimplemented, 'the actions of join are show, enter and observe');
  const name = textIn(call, 'name');
  const id = await enter(host, name, urlsOf({ text: textIn(call, 'peerUrls'), origin: 'peerUrls' }));
  const members = (await membersOf(host.service))
    .flatMap((member) => member.peerUrls.map((url) => `${member.id === id ? name : member.id}=${url}`))
    .join();
  return { ...(await offerOf(host)), passphrases: host.config.accessKeyPassphrases, members };
}

/** The observer enrols itself later. Without a name, the call only renews what it knows of the cluster. */
async function welcomeObserver(host: Host, call: OwnCall): Promise<ObserverWelcome> {
  await admitByToken(host, call, 'observer');
  const name = textIn(call, 'name');
  const members = await membersOf(host.service);
  if (name !== '' && members.some((member) => member.name === name))
    throw refusal(`a member has the name ${name}. Give this machine another --name, or remove that member.`);
  // A dead observer keeps its name for some seconds, so the caller tries again.
  const holder = host.observers.roster.named(name);
  if (holder !== undefined && holder.life !== ENDED_LIFE && !(await isAbsent(host, holder)))
    throw new OwnCallError(
      STATUS.unavailable,
      `the observer ${name} still runs. Stop it, or give this machine another --name.`,
    );
  return {
    ...(await offerOf(host)),
    passphrases: host.config.accessKeyPassphrases,
    peerUrls: members.flatMap(({ peerUrls }) => peerUrls),
  };
}

async function takeNameFromObserver(host: Host, name: string): Promise<void> {
  const holder = host.observers.roster.named(name);
  if (holder !== undefined && !(await forgetIfAbsent(host, holder, MEMBER_CALLER)))
    throw refusal(
      `the observer ${name} may still run. Give this machine another --name, or stop that observer, and wait until \`synod observer list\` calls it absent.`,
    );
}

async function offerOf(host: Host): Promise<JoinOffer> {
  const setup = answered(await read(host.service, setupModule, false, (state) => state.setup!));
  return { consensus: host.config.protocol, clusterVersion: host.clusterVersion(), setup };
}

/** The machine enters as a learner, so one that never arrives costs no quorum. Resolves to its id. */
async function enter(host: Host, name: string, peerUrls: readonly string[]): Promise<string> {
  const { service, log } = host;
  const members = await membersOf(service);
  const neighbour = members.find((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
  if (neighbour !== undefined && neighbour.name !== '' && neighbour.name !== name)
    throw refusal(
      `the member ${neighbour.name} has the address ${peerUrls}. To replace it, join with --name ${neighbour.name}. Otherwise give another --address or --base-port.`,
    );
  await takeNameFromObserver(host, name);
  let id = await idFor(host, name);
  const former = members.filter((member) => member.name === name || member.id === id || member === neighbour);
  for (const member of former) await removeDead(host, member);
  if (former.length > 0) id = await idFor(host, name);
  const command = {
    module: 'members',
    kind: 'add',
    id,
    peerUrls,
    isLearner: true,
    learnersMax: JOINING_MAX,
  } as const;
  answered(await submit(service, membersModule, command, MEMBER_CALLER));
  log.info('a machine joins with a token', { name, 'member-id': id, 'peer-urls': peerUrls });
  return id;
}

/** A member has no name until it has started. Its id follows from the name, so of two machines with one name only one gets in. */
async function idFor({ service }: Host, name: string): Promise<string> {
  const directory = answered(await read(service, membersModule, false, (state) => state));
  for (let count = 0; ; count++) {
    const id = hash('sha256', `${service.clusterId} ${count} ${name}`).slice(0, 16);
    if (directory.standing(id) === undefined || directory.member(id) !== undefined) return id;
  }
}

/** Only if no member has a link to it, and everything is served without it (MC6). */
export async function removeDead(host: Host, dead: MemberFacts): Promise<void> {
  const { id, name, peerUrls } = dead;
  const members = await standingsOf(host);
  const runs = `the member ${name || id} still runs at ${peerUrls}. Give this machine another --name, or stop that member to replace it.`;
  if (members.some((member) => member.id === id && member.standing !== undefined)) throw refusal(runs);
  // The links of a machine that has just died last some seconds, so the caller tries again.
  if (members.some(({ standing }) => standing?.reaches.includes(id)))
    throw new OwnCallError(STATUS.unavailable, runs);
  const failures = isPlainLearner(dead) ? [] : failuresBesideDisks(await host.health.judge([id]));
  if (failures.length > 0)
    throw new OwnCallError(
      STATUS.unavailable,
      `the cluster may still need the data of ${name}. ${failures.join(' ')} Start it with its old data directory. If that is lost, run \`synod member remove ${id}\`, and join again.`,
    );
  answered(
    await new Promise<MembersChanged | Failure | ServiceFailure>((complete) =>
      host.service.removeMember(id, { complete }, MEMBER_CALLER),
    ),
  );
  host.log.warn('removed a dead member, because another machine joins in its place', {
    name,
    'member-id': id,
  });
}

function refusal(text: string): OwnCallError {
  return new OwnCallError(STATUS.failedPrecondition, text);
}
