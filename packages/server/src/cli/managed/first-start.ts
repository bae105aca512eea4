/** Makes the data directory of a managed member: by founding, restoring or joining a cluster. Every check comes before the first write. */

import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { ClusterSettings } from '@synod/coordination/setup/setup-module.ts';
import { mayWriteIn } from '@synod/network/files/durable-files.ts';
import { addressTowards } from '@synod/network/sockets/address-towards.ts';
import { hostOf } from '@synod/network/sockets/socket-url.ts';
import { hasIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { takeDirectories } from '@synod/runtime/start/taken-directories.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { passphrasesIn } from '../../base/flags/passphrase-file.ts';
import { CAPABILITIES } from '../../capabilities/list.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { Values } from '../../member/config/values.ts';
import { newAuthority } from '../../member/managed/authority.ts';
import {
  checkSetting,
  firstSettings,
  settingNames,
  switched,
} from '../../member/managed/cluster-settings.ts';
import { JOIN_CALLS } from '../../member/managed/declared-calls.ts';
import { equipMachine, isLoopbackHost, managedConfig } from '../../member/managed/managed-config.ts';
import { MemberHome } from '../../member/managed/member-home.ts';
import { observerHome, refuseNewerCluster } from '../../member/managed/observer-home.ts';
import { tryAddresses } from '../../member/take-places.ts';
import { newPassphrase } from '../../services/access-keys/secret-seal.ts';
import { newTokenAdvice, parseJoinToken } from '../../services/joining/join-token.ts';
import { callWithToken } from '../../services/joining/token-call.ts';
import { sayOnStderr } from '../../terminal/process/say-on-stderr.ts';
import { AS_COPY } from './managed-help.ts';
import type { ManagedLine } from './managed-line.ts';
import { placeOf } from './member-place.ts';

/** @param key the lines of `cluster.key`, if a set has one already */
export async function foundCluster(line: ManagedLine, key?: readonly string[]): Promise<MemberHome> {
  const { options, directory } = line;
  checkDirectory(directory);
  const isRestored = options['restore'] !== undefined;
  const given =
    key ?? passphrasesIn({ text: options['cluster-key'] ?? '', origin: '--cluster-key' }, line.sources);
  const keepsGiven = key !== undefined || (given.length > 0 && !(AS_COPY in options));
  const home = foundersHome(line, keepsGiven ? given : [newPassphrase()]);
  const config = await checkMachine(home, line);
  if (isRestored) {
    const { restoreSetup } = await import('./restore-setup.ts');
    const { setup, consensus } = await restoreSetup(line, config, home, given);
    home.record = {
      ...home.record,
      consensus,
      setup: { ...setup, settings: settingsOf(line, setup.settings) },
    };
  }
  return created(home);
}

/** Writes nothing. */
export function foundersHome(line: ManagedLine, passphrases: readonly string[]): MemberHome {
  return new MemberHome(line.directory, passphrases, {
    ...placeOf(line),
    consensus: new Values(line.flags).choice('consensus', ['raft', 'paxos']),
    firstStart: { 'initial-cluster-token': randomUUID() },
    isFounding: true,
    restoredFrom: line.options['restore'],
    setup: {
      version: 1,
      settings: settingsOf(line, firstSettings(CAPABILITIES)),
      clients: newAuthority(passphrases),
      members: newAuthority(passphrases),
    },
  });
}

/** For a founder whose first start has failed. */
export function correctSettings(home: MemberHome, line: ManagedLine): void {
  const { setup, restoredFrom } = home.record;
  const settings = settingsOf(
    line,
    restoredFrom === undefined ? firstSettings(CAPABILITIES) : setup.settings,
  );
  home.record = { ...home.record, setup: { ...setup, settings } };
}

export async function joinCluster(line: ManagedLine): Promise<MemberHome> {
  const { directory } = line;
  checkDirectory(directory);
  if (line.token === undefined)
    refuse(
      `there is no member in ${directory}, so it needs a token. ${newTokenAdvice('voter')} If a member was there, mount its disk.`,
    );
  const token = parseJoinToken(line.token, 'voter', 'observer');
  const place = placeOf(line, { address: await addressTowards(token.endpoints) });
  if (isLoopbackHost(place.address) && !token.endpoints.some((url) => isLoopbackHost(hostOf(url))))
    refuse(`the other members cannot reach ${place.address}. Give this machine’s address with --address.`);
  const tell = (text: string): void => sayOnStderr(`synod ${line.isOfSet ? 'assemble' : 'join'}: ${text}`);
  if (token.role === 'observer') {
    const home = await observerHome(token, directory, place, place.name, tell);
    await checkMachine(home, line);
    return created(home);
  }
  const { consensus, setup, clusterVersion, hasOwnerCertificate } = (
    await callWithToken(token, JOIN_CALLS, 'show', {}, tell)
  ).output;
  refuseNewerCluster(clusterVersion);
  if (hasOwnerCertificate && !line.flags.has('cert-file') && !line.flags.has('witness'))
    tell(
      'warning: another member serves your own certificate, and this one will not. If clients reach it under that name, start it again with --cert-file and --key-file.',
    );
  const record = { ...place, consensus, setup, clusterId: token.clusterId, firstStart: {} };
  const { advertisePeerUrls } = await checkMachine(
    new MemberHome(directory, [newPassphrase()], record),
    line,
  );
  const request = { name: place.name, peerUrls: advertisePeerUrls.join() };
  const welcome = (await callWithToken(token, JOIN_CALLS, 'enter', request, tell)).output;
  const firstStart = { 'initial-cluster-state': 'existing', 'initial-cluster': welcome.members };
  return created(
    new MemberHome(directory, welcome.passphrases, { ...record, setup: welcome.setup, firstStart }),
  );
}

/**
 * `base`, and over it what the line says. The flags of a set stay each member's own, so that a rolling update can change and remove them.
 * @throws ConfigFailure
 */
export function settingsOf({ options, flags, isOfSet }: ManagedLine, base: ClusterSettings): ClusterSettings {
  const ofFlags = isOfSet ? [] : [...flags].map(([name, { text }]) => [name, text] as const);
  const given = [...Object.entries(options), ...ofFlags];
  const names = settingNames(CAPABILITIES);
  const shared = given
    .filter(([name]) => names.includes(name))
    .map(([name, text]) => [name, checkSetting(CAPABILITIES, name, text)]);
  return switched(
    CAPABILITIES,
    { ...base, ...Object.fromEntries(shared) },
    options['with']?.match(/[^\s,]+/g) ?? [],
    true,
  );
}

export function checkDirectory(directory: string): void {
  if (hasIdentityFile(directory))
    refuse(
      `${directory} has a member of \`synod start\`. Start it with that command and its flags, or give another --data-dir.`,
    );
  const foreign = CAPABILITIES.map(({ refuseDirectory }) => refuseDirectory?.(directory)).find(Boolean);
  if (foreign !== undefined) refuse(foreign);
  if (!mayWriteIn(directory)) refuse(`this user cannot write to ${directory}. Give another --data-dir.`);
}

async function checkMachine(home: MemberHome, line: ManagedLine): Promise<MemberConfig> {
  const config = managedConfig(home, home.record.setup.settings, line);
  await tryAddresses(config.listenPeerUrls, [
    ...config.listenClientUrls,
    ...(config.listenExtraUrls ?? []),
  ]).catch(({ message }: Error) => refuse(`${message} --base-port moves all ports of a member.`));
  if (home.record.restoredFrom === undefined) await equipMachine(CAPABILITIES, config);
  return config;
}

function created(home: MemberHome): MemberHome {
  const lock = takeDirectories({ dataDirectory: home.directory });
  try {
    if (existsSync(home.files.record)) refuse(`another command has just made a member in ${home.directory}`);
    home.create();
    return home;
  } finally {
    lock.release();
  }
}
