/**
 * Makes a survivor the only member of its cluster. The cluster gets a new id on the wire. Removing the others would not be enough: the
 * survivor may never have heard of some of them, and it would follow such a member as its leader.
 */

import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import {
  decodeEnvelope,
  describeJournalError,
  type Entry,
  type ForceResult,
  forceAlone,
  type JournalError,
  majoritySize,
  PAXOS_SURVIVORS,
  type ProtocolName,
  RAFT_SURVIVORS,
  type RecoveredLog,
  recoverJournal,
  type SurvivorPosition,
  type SurvivorRules,
} from '@synod/consensus';
import { fromLaterRelease } from '@synod/coordination/state/later-release.ts';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { findMissingEntry, OUTDATED_MARK } from '@synod/runtime/start/damage.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { askAll } from '@synod/runtime/start/join-cluster.ts';
import { JOIN_PACES } from '@synod/runtime/start/limits.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { hasRecords } from '@synod/runtime/start/taken-part.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { ListedMember } from '@synod/runtime/transport/cluster-question.ts';
import { InvalidError, OutcomeUnknownError } from '@synod/sdk/errors.ts';
import { decodeBody } from './machine/entries.ts';
import { TICKS_PER_ELECTION } from './machine/limits.ts';
import type { UserMachine } from './machine/user-machine.ts';
import type { MachineHome } from './machine-home.ts';
import { identityOf, type ReplicationOptions } from './replication-options.ts';

/** The options with which the survivor is opened. */
export interface RecoverOptions extends ReplicationOptions {
  /** Only checks and reports, for choosing among several survivors. Default: false. */
  readonly dryRun?: boolean | undefined;
}

/** What `recover()` found in the survivor's directory. */
export interface SurvivorFacts {
  /** The term or ballot of its last entry. */
  readonly lastEpoch: number;
  /** The position of its last entry. */
  readonly lastIndex: number;
  /** Its files show that the log is committed up to here. The recovery keeps the later entries too. */
  readonly commitIndex: number;
  /** The other members, which the recovery removes. One that never started is listed by its address. */
  readonly removed: readonly string[];
}

export const SURVIVOR_RULES: Readonly<Record<ProtocolName, SurvivorRules>> = {
  raft: RAFT_SURVIVORS,
  paxos: PAXOS_SURVIVORS,
};

/** The survivor's journal and identity file keep the first id. Members that join later know only the present one. */
export interface ClusterIds {
  readonly clusterId: string;
  readonly formerClusterIds: readonly string[];
}

interface RecoveryRecord extends ClusterIds {
  readonly isFinished: boolean;
}

const RECORD_FILE = 'recovered.json';
const RECORD_VERSION = 1;

/** @throws StartFailure */
export function clusterIdsOf(home: MachineHome, identity: MemberIdentity): ClusterIds {
  const { isFinished, ...ids } = readRecord(home, identity);
  if (isFinished) return ids;
  throw new StartFailure(
    `the recovery of ${home.config.dataDirectory} was not finished. Call \`recover\` again.`,
  );
}

/** @throws InvalidError or StartFailure (as a rejection) */
export async function recoverSurvivor(home: MachineHome, isDryRun: boolean): Promise<SurvivorFacts> {
  const { config, disk } = home;
  if (!hasRecords(disk)) throw unfit(`${config.dataDirectory} has no log`);
  const identity = await identityOf(config, disk);
  const before = readRecord(home, identity);
  const { state, journalOptions } = home.member(identity);
  const { position, others } = await examine(home, identity, state).finally(() => state.close());
  await refuseIfMajorityRuns(home, { ...identity, clusterId: before.clusterId }, position, others);
  const { lastEpoch, lastIndex, commitIndex = 0 } = position;
  const removed = others.map(({ name, peerUrls }) => name || peerUrls.join()).sort();
  const facts = { lastEpoch, lastIndex, commitIndex, removed };
  if (isDryRun) return facts;

  const ids = {
    clusterId: randomBytes(8).toString('hex'),
    formerClusterIds: [...before.formerClusterIds, before.clusterId],
  };
  writeRecord(home, { ...ids, isFinished: false });
  const { forced } = SURVIVOR_RULES[config.protocol];
  // With `others`, the rules also force a member that has never voted.
  const result = await new Promise<ForceResult>((done) =>
    forceAlone(
      journalOptions,
      (log, self) => forced(log, self, { epoch: position.epoch, entries: [] }),
      done,
    ),
  );
  if (!result.ok) throw new StartFailure(describeJournalError(result.error));
  await runAlone(home, identity);
  // Even an old copy is the right directory for the new cluster.
  rmSync(home.pathOf(OUTDATED_MARK), { force: true });
  writeRecord(home, { ...ids, isFinished: true });
  config.log.info('recovered the cluster from this member', facts);
  return facts;
}

/** Finds what makes this member unfit, before anything is changed. */
async function examine(home: MachineHome, { memberId, acquaintances }: MemberIdentity, state: UserMachine) {
  await state.open();
  if (state.whyUnusable !== undefined) throw unfit(state.whyUnusable);
  const stateIndex = Math.max(state.appliedIndex, state.applier.machineIndex);
  const log = readLog(home, stateIndex);
  const position = SURVIVOR_RULES[home.config.protocol].position(log, stateIndex);
  const entries = new Map<number, Entry>(log.entries.map((entry) => [entry.index, entry]));
  // The saved list of members may be old. These changes stay in memory.
  for (let index = state.appliedIndex + 1; index <= position.lastIndex; index++) {
    const entry = entries.get(index);
    const bytes = entry?.kind === 'command' ? decodeEnvelope(entry.payload).body : undefined;
    const body = bytes?.length ? decodeBody(bytes) : undefined;
    if (body?.kind === 'members') state.directory.change(body.command);
  }
  const { directory } = state;
  if (directory.removed().some(({ id }) => id === memberId)) throw unfit('it was removed from the cluster');
  const unlisted = acquaintances.filter(({ id }) => directory.standing(id) === undefined);
  const others = [...directory.list(), ...directory.leaving(), ...unlisted].filter(
    ({ id }) => id !== memberId,
  );
  return { position, others };
}

/** A lost end of the journal is no obstacle: whoever recovers accepts the loss of the last commands. */
function readLog({ disk, config }: MachineHome, stateIndex: number): RecoveredLog {
  const refuse = (error: JournalError): Error => unfit(describeJournalError(error).split('. ')[0]!);
  const read = recoverJournal(disk);
  if (!read.ok) throw refuse(read.error);
  const missing = findMissingEntry(read.journal, stateIndex);
  if (missing !== undefined) throw refuse(missing);
  const { state } = read.journal;
  const found = state.identity!.protocol;
  if (found === config.protocol) return state.log(state.identity!);
  throw new StartFailure(describeJournalError({ kind: 'wrongProtocol', found, expected: config.protocol }));
}

async function refuseIfMajorityRuns(
  { config }: MachineHome,
  { memberId, clusterId }: MemberIdentity,
  { memberships }: SurvivorPosition,
  others: readonly ListedMember[],
): Promise<void> {
  // The others may have moved while this member was down.
  const urlsOf = ({ name, peerUrls }: ListedMember): string[] => [
    ...new Set([...peerUrls, ...(config.founders.find((given) => given.name === name)?.peerUrls ?? [])]),
  ];
  const rounds = await Promise.all(
    others.map((other) => askAll(urlsOf(other), config.peerTls, JOIN_PACES.answerMs, config.tenant)),
  );
  const running = others.filter((_, at) => rounds[at]!.told.some((facts) => facts.clusterId === clusterId));
  const present = new Set([memberId, ...running.map(({ id }) => id)]);
  const hasMajority = (voters: readonly string[]): boolean =>
    voters.length === 0 || voters.filter((id) => present.has(id)).length >= majoritySize(voters.length);
  if (
    running.length > 0 &&
    memberships.every((one) => hasMajority(one.voters) && hasMajority(one.outgoingVoters))
  )
    throw new InvalidError(
      `The cluster needs no recovery: it has a majority with ${running.map(({ name, id }) => name || id).join(' and ')}`,
      'Open this member with `replicate`, and remove the lost ones with `removeMember`. To recover anyway, close the others first.',
    );
}

/** Applies the whole journal, however long that takes, and removes the others. */
async function runAlone(home: MachineHome, identity: MemberIdentity): Promise<void> {
  const tickMs = home.config.electionTimeoutMs / TICKS_PER_ELECTION;
  const member = home.member(identity);
  await member.open();
  const timer = setInterval(() => member.tick(), tickMs);
  const removeOthers = async (): Promise<boolean> => {
    member.refuseIfEnded();
    if (member.state.whyUnusable !== undefined) throw unfit(member.state.whyUnusable);
    // Its announcement of this start comes after all that the journal had.
    if (member.knownLife(member.id) !== member.replica!.status().life) return false;
    try {
      await member.membership!.removeOthers();
      return true;
    } catch (error) {
      if (error instanceof OutcomeUnknownError) return false;
      throw error;
    }
  };
  try {
    await pollUntil(removeOthers, { everyMs: tickMs });
  } finally {
    clearInterval(timer);
    await member.close();
  }
}

function unfit(why: string): InvalidError {
  return new InvalidError(
    `The cluster cannot be recovered from this member: ${why}`,
    'Give the `dataDirectory` and `group` of another survivor, or use `restoreFrom`.',
  );
}

function readRecord(home: MachineHome, identity: MemberIdentity): RecoveryRecord {
  const path = home.pathOf(RECORD_FILE);
  if (!existsSync(path)) return { clusterId: identity.clusterId, formerClusterIds: [], isFinished: true };
  let problem = 'is damaged. Put back a copy of it, or replace this member';
  try {
    const { version, clusterId, formerClusterIds, isFinished } = JSON.parse(readFileSync(path, 'utf8'));
    if (version > RECORD_VERSION) problem = fromLaterRelease({ format: version });
    if (
      version === RECORD_VERSION &&
      /^[0-9a-f]{16}$/.test(clusterId) &&
      formerClusterIds[0] === identity.clusterId
    )
      return { clusterId, formerClusterIds, isFinished };
  } catch {
    // The remedy is the same as for wrong content.
  }
  throw new StartFailure(`${path} ${problem}.`);
}

function writeRecord(home: MachineHome, record: RecoveryRecord): void {
  writeWhole(home.pathOf(RECORD_FILE), `${JSON.stringify({ version: RECORD_VERSION, ...record })}\n`);
}
