/** `synod assemble`: runs one machine of a set. Without data it waits until it can found or join the cluster. */

import { hostname } from 'node:os';
import { SetUpdate } from '@synod/coordination/control/managed/set-update.ts';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { ConfigurationFault, StartFailure } from '@synod/runtime/start/start-failure.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { ConfigFailure, refuse } from '../../base/flags/config-problem.ts';
import { SET_UPDATE_MS } from '../../member/managed/limits.ts';
import { managedConfig, peerUrlOf } from '../../member/managed/managed-config.ts';
import type { MemberHome } from '../../member/managed/member-home.ts';
import { MemberSet } from '../../member/managed/set/member-set.ts';
import { deleteIfHandedOver, openHome } from '../../member/managed/set/set-directory.ts';
import { openSetPort, type SetPortAnswers } from '../../member/managed/set/set-port.ts';
import type { MemberTuning } from '../../member/running-member.ts';
import { newPassphrase } from '../../services/access-keys/secret-seal.ts';
import { BackupProblem } from '../../services/backup/backup-problem.ts';
import { refuseRootInOthers } from '../../terminal/process/last-start.ts';
import { processSources, runMember } from '../member/run-member.ts';
import { EmptyMachine } from './empty-machine.ts';
import { checkDirectory, correctSettings, foundersHome, settingsOf } from './first-start.ts';
import { type ManagedLine, readManagedLine } from './managed-line.ts';
import { placeOf } from './member-place.ts';
import { endWith, prepareMachine } from './run-managed.ts';

/** A set has one volume for each member, and decides its members itself. */
export const REFUSED_FLAGS = /^(wal-dir|witness|observe|initial-.*|update-peer-urls)$/;

export async function assemble(givenArguments: readonly string[]): Promise<void> {
  const warnings: string[] = [];
  const prepared = await prepare(givenArguments, (text) => void warnings.push(text)).catch((error: Error) =>
    endWith('assemble', error),
  );
  await runMember(prepared.config, warnings, (log, tuning) =>
    start(prepared, log, tuning).catch((error: Error) => {
      if (error instanceof ConfigFailure) throw new ConfigurationFault(error.message);
      throw error instanceof BackupProblem ? new StartFailure(error.message) : error;
    }),
  );
}

/** Checks everything at once, so that a wrong flag does not show only after the wait for the others. */
async function prepare(givenArguments: readonly string[], warn: (message: string) => void) {
  const given = readManagedLine('assemble', processSources(givenArguments), warn);
  const name = given.flags.get('name') ?? { text: hostname().split('.')[0]!, origin: '--name' };
  const set = new MemberSet(name.text, given.options, given.sources.environment);
  const line: ManagedLine = {
    ...given,
    flags: new Map(given.flags).set('name', name),
    options: { ...given.options, address: set.addressOf(set.number) },
  };
  for (const [flag, { origin }] of line.flags)
    if (REFUSED_FLAGS.test(flag)) refuse(`${origin} does not work in a set. Leave it out.`);
  refuseRootInOthers(line.directory);
  const planned = foundersHome(line, [newPassphrase()]);
  const existing = openHome(line.directory);
  if (existing === undefined) checkDirectory(line.directory);
  else if (existing.record.name !== name.text)
    refuse(`${line.directory} has the member ${existing.record.name}. Give ${name.text} its own volume.`);
  const home = existing ?? planned;
  return { line, set, existing, config: managedConfig(home, home.record.setup.settings, line) };
}

async function start(
  { line, set, existing }: Awaited<ReturnType<typeof prepare>>,
  log: Log,
  tuning: MemberTuning,
) {
  const { SetMember } = await import('../../member/managed/set/set-member.ts');
  const empty = new EmptyMachine(line, set, log);
  let answers: SetPortAnswers = empty;
  await openSetPort(placeOf(line), () => answers, log);
  keepUpdatesGoing(set, log);
  const home = existing ?? (await empty.enter(tuning.stopping!));
  if (existing?.record.isFounding) correctSettings(home, line);
  await deleteIfHandedOver(home).catch(({ message }: Error) =>
    log.warn(`keeps the data of a removed member: ${message}`),
  );
  await followAddresses(home, line, set, log);
  await followZone(home, line, set, log);
  await prepareMachine('assemble', home, line, log.warn);
  const member = new SetMember({
    ...{ home, log, tuning, set, given: line },
    rootPasswordFile: line.options['root-password-file'],
    withOptions: (settings) => settingsOf(line, settings),
  });
  answers = member;
  await member.start();
  return member;
}

function keepUpdatesGoing({ statefulSet, number }: MemberSet, log: Log): void {
  if (statefulSet === undefined) return;
  const update = new SetUpdate(number);
  new Tasks(NODE_RUNTIME, log).repeat('look for outdated pods', SET_UPDATE_MS, async () => {
    const deleted = await statefulSet.unblockUpdate(update);
    if (deleted.length > 0)
      log.warn(`deleted the outdated pods ${deleted.join(', ')}, because they are not ready`);
  });
}

/** As when the volumes have moved to another namespace. Each member then corrects its own entry in the list of members. */
async function followAddresses(home: MemberHome, line: ManagedLine, set: MemberSet, log: Log): Promise<void> {
  const place = placeOf(line);
  if (peerUrlOf(place) === peerUrlOf(home.record)) return;
  const size = await set.size().catch(({ message }: Error) => Promise.reject(new StartFailure(message)));
  const members = Array.from(
    { length: Math.max(size, set.number + 1) },
    (_, number) => `${set.nameOf(number)}=${peerUrlOf({ ...place, address: set.addressOf(number) })}`,
  );
  log.warn(`moves from ${peerUrlOf(home.record)} to ${peerUrlOf(place)}`);
  const moving = { 'initial-cluster': members.join(), 'update-peer-urls': 'true' };
  home.record = { ...home.record, ...place, firstStart: { ...home.record.firstStart, ...moving } };
}

/** The home remembers the zone, so a member also starts while the API server is down. */
async function followZone(home: MemberHome, line: ManagedLine, set: MemberSet, log: Log): Promise<void> {
  const node = line.options['zone-of-node'];
  if (node === undefined) return;
  try {
    home.record = { ...home.record, zone: (await set.statefulSet!.zoneOf(node)) ?? '' };
  } catch (error) {
    log.warn(`keeps its last zone: ${(error as Error).message}`);
  }
}
