/** `synod init` and `synod join`: make a managed member's directory at the first start, and run the member. */

import { MEMBER_CALLER } from '@synod/coordination';
import { readIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { ConfigFailure, refuse } from '../../base/flags/config-problem.ts';
import { CAPABILITIES } from '../../capabilities/list.ts';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { flagNamed, flagsWith, scopeOf } from '../../member/config/flags.ts';
import { capabilitiesIn, LIVE_SETTINGS } from '../../member/managed/cluster-settings.ts';
import { JOIN_CALLS } from '../../member/managed/declared-calls.ts';
import { SLOW_JOIN_MS, TOKEN_TTL_MS } from '../../member/managed/limits.ts';
import {
  conflictsOf,
  DASHBOARD_OFFSET,
  equipMachine,
  hostAndPort,
  isAsSet,
  isLoopbackHost,
  managedConfig,
  ownerCertificatesOf,
  peerUrlOf,
  withoutTakenBack,
} from '../../member/managed/managed-config.ts';
import { MemberHome } from '../../member/managed/member-home.ts';
import { renewObserverHome } from '../../member/managed/observer-home.ts';
import { checkOwnerCertificates } from '../../member/managed/owner-certificates.ts';
import { createToken } from '../../member/managed/token-calls.ts';
import { BackupProblem } from '../../services/backup/backup-problem.ts';
import { JoinRefusal, parseJoinToken, pinOf } from '../../services/joining/join-token.ts';
import { callWithToken } from '../../services/joining/token-call.ts';
import { EXIT_FAILED, EXIT_USAGE } from '../../terminal/process/exit-codes.ts';
import { shellWord } from '../../terminal/process/help-layout.ts';
import { noteStart, refuseRootInOthers, rememberedFlags } from '../../terminal/process/last-start.ts';
import { sayOnStderr } from '../../terminal/process/say-on-stderr.ts';
import { exitServer } from '../../terminal/process/stop-asked.ts';
import { processSources, runMember } from '../member/run-member.ts';
import { correctSettings, foundCluster, joinCluster, settingsOf } from './first-start.ts';
import type { ManagedCommand } from './managed-help.ts';
import { type ManagedLine, readManagedLine } from './managed-line.ts';
import { placeOf } from './member-place.ts';

/** The directory knows these, or they are for one start. */
const NOT_FOR_UNITS =
  /^(data-dir|name|consensus|force-new-cluster|give-up-groups|update-peer-urls|initial-cluster)$/;

export async function runManaged(command: 'init' | 'join', givenArguments: readonly string[]): Promise<void> {
  // This also hides the token from the list of processes.
  process.title = `synod ${command}`;
  const warnings: string[] = [];
  const { line, home, config } = await prepare(
    command,
    givenArguments,
    (text) => void warnings.push(text),
  ).catch((error: Error) => endWith(command, error));
  await runMember(config, warnings, async (log, tuning) => {
    const { ManagedMember } = await import('../../member/managed/managed-member.ts');
    const member = new ManagedMember({ home, given: line, log, tuning });
    await member.start();
    noteFlags(home, line, log.warn);
    const hint = config.observe
      ? `not ready yet. Unless it copies data, check that a majority runs at ${config.observe.urls}. If the members have moved or the CA or the secrets were rotated while this observer was away, run \`synod join\` with a new token`
      : `not ready yet. Unless it copies data, check that a majority runs, that it reaches this member at ${config.advertisePeerUrls}, and that no copy of this data directory runs elsewhere. If the secrets were rotated while it was down, copy the cluster.key of a member that has the new one to ${home.files.clusterKey}. If all addresses have changed, run \`synod join\` with a new token, --address and --update-peer-urls`;
    const slow = setTimeout(() => log.warn(hint), SLOW_JOIN_MS).unref();
    void member.ready.then(async () => {
      clearTimeout(slow);
      // A reader that has gone must not end the member.
      process.stdout.on('error', () => {}).write(await nextSteps(command, home, member.host));
    });
    return member;
  });
}

/** Throws an error that is a bug. */
export function endWith(command: ManagedCommand, error: Error): never {
  if (![ConfigFailure, JoinRefusal, StartFailure, BackupProblem].some((kind) => error instanceof kind))
    throw error;
  sayOnStderr(`synod ${command}: ${error.message}`);
  exitServer(error instanceof ConfigFailure ? EXIT_USAGE : EXIT_FAILED);
}

async function prepare(
  command: ManagedCommand,
  givenArguments: readonly string[],
  warn: (message: string) => void,
) {
  const given = readManagedLine(command, processSources(givenArguments), warn);
  refuseRootInOthers(given.directory);
  const existing = MemberHome.open(given.directory);
  const line = existing === undefined ? given : withRemembered(given, warn);
  if (existing === undefined || existing.record.isFounding)
    await checkOwnerCertificates(ownerCertificatesOf(line));
  if (existing?.record.isFounding && command === 'init') correctSettings(existing, line);
  if (existing !== undefined) checkLaterStart(existing, line, warn);
  if (existing?.record.observes && line.token !== undefined)
    await renewObserverHome(existing, parseJoinToken(line.token, 'observer'), warn);
  else if (existing !== undefined && line.token !== undefined) await renewSecrets(existing, line.token, warn);
  const home = existing ?? (await (command === 'init' ? foundCluster : joinCluster)(line));
  // The cluster knows the member from now on, even if this start is cut short.
  if (existing === undefined && command === 'join') noteFlags(home, line, warn);
  if (existing !== undefined && line.flags.has('update-peer-urls')) await move(home, line, warn);
  return { line, home, config: await prepareMachine(command, home, line, warn) };
}

function withRemembered(line: ManagedLine, warn: (message: string) => void): ManagedLine {
  const flags = new Map(line.flags);
  const known = flagsWith(line.sources.capabilities);
  // A member that moves leaves its former URLs behind.
  const isWanted = (name: string): boolean =>
    scopeOf(known, name) === 'remembered' && !(name.endsWith('-urls') && flags.has('update-peer-urls'));
  for (const [word, text] of rememberedFlags(line.directory, isWanted, warn)) {
    const name = flagNamed(known, word);
    if (name === undefined || flags.has(name)) continue;
    flags.set(name, { text, origin: `--${name} (from the last start; --${name}= takes it back)` });
    // An operator who has left the flag out may expect its port to close.
    if (name.startsWith('listen-'))
      warn(`keeps --${name}=${text} from its last start. --${name}= takes it back`);
  }
  return { ...line, flags };
}

function noteFlags(
  { directory, record }: MemberHome,
  line: ManagedLine,
  warn: (message: string) => void,
): void {
  const flags = [...withoutTakenBack(flagsWith(line.sources.capabilities), line.flags)]
    .filter(
      ([name, { text }]) => !NOT_FOR_UNITS.test(name) && !isAsSet(line, record.setup.settings, name, text),
    )
    .map(([name, { text }]) => `--${name}=${text}`);
  noteStart(directory, { command: 'join', flags }, warn);
}

/** For each start, once there is a home. Rejects with ConfigFailure. */
export async function prepareMachine(
  command: ManagedCommand,
  home: MemberHome,
  line: ManagedLine,
  warn: (message: string) => void,
): Promise<MemberConfig> {
  const { settings } = home.record.setup;
  const zone = line.flags.get('zone')?.text;
  if (zone !== undefined) home.record = { ...home.record, zone };
  const namespacePortOffset = line.flags.get('namespace-port-offset')?.text;
  if (namespacePortOffset !== undefined)
    home.record = { ...home.record, namespacePortOffset: namespacePortOffset || '0' };
  const config = managedConfig(home, settings, line, warn);
  for (const { problem, remedy } of conflictsOf(line, settings)) warn(`${problem} ${remedy}`);
  const equipping = equipMachine(CAPABILITIES, config);
  if (home.record.isFounding && home.record.restoredFrom === undefined) await equipping;
  // A member with data serves what it can. The capability reports what it lacks, and picks it up later.
  else equipping.catch(({ message }: Error) => sayOnStderr(`synod ${command}: ${message}`));
  return config;
}

async function move(home: MemberHome, line: ManagedLine, warn: (message: string) => void): Promise<void> {
  const place = placeOf(line, home.record);
  home.record = { ...home.record, ...place };
  if (home.record.observes) return;
  const peers = line.token === undefined ? [] : await peersNow(line.token, warn);
  const others = peers.filter(({ name }) => name !== place.name && name !== '');
  const members = [{ name: place.name, peerUrls: [peerUrlOf(place)] }, ...others].flatMap(
    ({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`),
  );
  home.record = {
    ...home.record,
    firstStart: { ...home.record.firstStart, 'initial-cluster': members.join() },
  };
}

/** A new token lets a member back in that was down during a rotation of secrets. An old token does no harm. */
async function renewSecrets(home: MemberHome, text: string, warn: (message: string) => void): Promise<void> {
  const token = parseJoinToken(text, 'voter');
  const { clients, rotation, settings } = home.record.setup;
  if ([...clients.trusted, ...(rotation?.formerAuthorities ?? [])].map(pinOf).includes(token.pin)) return;
  try {
    const { setup, passphrases } = (await callWithToken(token, JOIN_CALLS, 'renew', {})).output;
    home.keepPassphrases(passphrases);
    home.record = { ...home.record, setup: { ...setup, settings } };
  } catch (error) {
    if (!(error instanceof JoinRefusal)) throw error;
    warn(`starts without the token: ${error.message}`);
  }
}

/** A token tells a member where the others have moved. An old token does no harm. */
async function peersNow(token: string, warn: (message: string) => void) {
  try {
    return (await callWithToken(parseJoinToken(token, 'voter'), JOIN_CALLS, 'show', {})).output.peers ?? [];
  } catch (error) {
    if (!(error instanceof JoinRefusal)) throw error;
    warn(`starts without the token: ${error.message}`);
    return [];
  }
}

/** Refuses a line that describes another member, and warns of options that count only at the first start. */
function checkLaterStart(
  { record, directory }: MemberHome,
  line: ManagedLine,
  warn: (message: string) => void,
): void {
  const { name, address, basePort } = placeOf(line, record);
  const has = `${directory} has the member ${record.name} at ${hostAndPort(record.address, record.basePort)}`;
  if (name !== record.name) refuse(`${has}. Leave --name out, or give another --data-dir.`);
  if ((address !== record.address || basePort !== record.basePort) && !line.flags.has('update-peer-urls'))
    refuse(
      `${has}. For another member, give another --data-dir. To move this one, add --update-peer-urls: see "Change an address" in docs/operate/cluster.md.`,
    );
  const clusterId = record.clusterId ?? readIdentityFile(directory)?.clusterId;
  const token = line.token === undefined ? undefined : parseJoinToken(line.token, 'voter', 'observer');
  if (token !== undefined && token.role !== (record.observes ? 'observer' : 'voter'))
    throw new JoinRefusal(
      `${has}, which cannot take the token’s role ${token.role}. Leave the token out, or move this directory away.`,
    );
  if (token !== undefined && token.clusterId !== clusterId)
    throw new JoinRefusal(
      `${has}, and the token is for another cluster, or for one restored from a backup. To join that one, move this directory away.`,
    );
  if ('restore' in line.options) {
    if (line.options['restore'] !== record.restoredFrom)
      refuse(`${has}, and a restore needs an empty directory. Move this one away.`);
    warn(`nothing is restored again, because ${has}`);
  }
  const { settings } = record.setup;
  const wanted = settingsOf({ ...line, flags: new Map() }, settings);
  for (const option of ['with', ...Object.keys(LIVE_SETTINGS)].filter((one) => wanted[one] !== settings[one]))
    warn(
      `--${option} conflicts with the cluster, and counts only at its founding. Run \`synod ${option === 'with' ? 'enable' : 'config set'}\`.`,
    );
}

async function nextSteps(
  command: ManagedCommand,
  { record, files, directory }: MemberHome,
  host: Host,
): Promise<string> {
  const { name, address, basePort, setup } = record;
  const steps = [
    `${name} is ready, with TLS and authentication. The cluster has: ${setup.settings['with']?.replaceAll(',', ', ')}.`,
  ];
  if (record.observes) {
    const served = capabilitiesIn(CAPABILITIES, setup.settings).flatMap((one) =>
      one.isServedByObservers ? one.name : [],
    );
    steps.push(
      `It is an observer, without a vote. It serves ${served.join(', ')}, from https://${hostAndPort(address, basePort)} on.`,
    );
  } else if (host.service.status().isLearner)
    steps.push(
      'It is a spare: it serves clients, holds copies, and can take the place of a voter. It votes only in the namespaces and groups of queues that are placed on it. While the voters run, everything is served without the spares.',
    );
  else if (command === 'join') steps.push('It is a voter.');
  if (command === 'init' && (await membersOf(host.service)).length === 1) {
    const token = await createToken(
      host,
      { role: 'voter', grants: [], ttlMs: TOKEN_TTL_MS },
      MEMBER_CALLER,
    ).then(
      (made) => made.token,
      () => 'TOKEN     # from: synod token create',
    );
    const where = isLoopbackHost(address)
      ? 'twice on this machine, each with its own --data-dir and --address. Members that share an address need their own --base-port and --namespace-port-offset'
      : 'on two more machines';
    steps.push(`Run this ${where}. The token is secret, and lasts a day:\n\n  synod join ${token}`);
  }
  steps.push(`Use the cluster as root:\n\n  . ${shellWord(files.admin)}\n  synod health`);
  if (!host.config.isWitness)
    steps.push(
      `The dashboard is at https://${hostAndPort(address, basePort + DASHBOARD_OFFSET)}, for root with $SYNOD_PASSWORD.`,
    );
  if (!setup.settings['backup-target'] && !record.observes)
    steps.push(
      `Schedule backups, and keep a copy of ${files.clusterKey} elsewhere. A restore needs it:\n\n  synod config set backup-target /mnt/backups`,
    );
  if (process.env['NOTIFY_SOCKET'] === undefined)
    steps.push(`Let systemd run this member:\n\n  synod service install --data-dir ${shellWord(directory)}`);
  return `\n${steps.join('\n\n')}\n\n`;
}
