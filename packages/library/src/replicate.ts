/**
 * `synod/consensus`: replicates an application's own state over Raft or Multi-Paxos. The application gives a machine. The
 * journal, snapshots, elections and linearizable reads are the ones that Synod's server uses.
 */

import { checkChoice } from '@synod/sdk/argument-checks.ts';
import type { AskByType, MachineByType, SubmitByType } from './by-type.ts';
import { checkMachine } from './machine/application.ts';
import type { ReplicatedMachine } from './machine/state-machines.ts';
import { restoreIfAsked } from './machine-backups.ts';
import { MachineHome, startError } from './machine-home.ts';
import { ReplicatedMember } from './replicated-member.ts';
import type { ReplicatedState } from './replicated-state.ts';
import { configOf, identityOf, type ReplicationOptions } from './replication-options.ts';
import { sharePort, type Tenancy } from './shared-port.ts';
import { type RecoverOptions, recoverSurvivor, type SurvivorFacts } from './survivor.ts';

export type { LeaderJob } from './leader-jobs.ts';
export type { ReplicationLogger } from './library-log.ts';
export type { FeedEntry, FeedEvent } from './machine/command-feed.ts';
export type { StateDifference } from './machine/comparison.ts';
export type {
  ApplyContext,
  Awaitable,
  CommandCodec,
  CommittedCommand,
  DiskMachine,
  MachineFunctions,
  MachineSettings,
  ReplicatedMachine,
} from './machine/state-machines.ts';
export type { UpgradeStatus } from './machine/upgrade-trial.ts';
export type { WrittenBackup } from './machine-backups.ts';
export type { AskOptions, SubmitOptions } from './machine-member.ts';
export type { ReplicaMember } from './replica-membership.ts';
export type { ReplicatedState, ReplicationEvents } from './replicated-state.ts';
export type { ReplicationOptions } from './replication-options.ts';
export type { ReplicaMemberStatus, ReplicationFailure, ReplicationStatus } from './replication-status.ts';
export type { RecoverOptions, SurvivorFacts } from './survivor.ts';
export type { ClassCodec, CyclicClassCodec, ValueClass, ValueClasses } from './values/classes.ts';

/**
 * Opens this member of a replicated state. Resolves when it has its data and takes part; commands wait for a majority.
 * @throws InvalidError if the options do not fit together, or do not fit the data directory or the cluster
 * @example
 * let total = 0;
 * const counter = await replicate(
 *   {
 *     apply: (amount: number) => (total += amount),
 *     read: (_query: 'total') => total,
 *     save: () => total,
 *     load: (saved: number) => void (total = saved),
 *   },
 *   // For a cluster, list three members, and run this in three processes.
 *   { dataDirectory: './counter', name: 'a', peers: { a: 'http://127.0.0.1:7001' } },
 * );
 * await counter.submit(5);
 * console.log(await counter.ask('total'));
 * await counter.close();
 */
export async function replicate<Command, Result, Query, Answer, Saved, Results = unknown, Answers = unknown>(
  machine:
    | ReplicatedMachine<Command, Result, Query, Answer, Saved>
    | (ReplicatedMachine<Command, Result, Query, Answer, Saved> & MachineByType<Command, Results, Answers>),
  options: ReplicationOptions,
): Promise<
  SubmitByType<Command, Results> & AskByType<Query, Answers> & ReplicatedState<Command, Result, Query, Answer>
> {
  checkMachine(machine);
  const config = configOf(options);
  let home: MachineHome | undefined;
  let tenancy: Tenancy | undefined;
  try {
    home = new MachineHome(machine, config);
    // A start that fails at the port has written nothing yet, so the next one may have other addresses.
    tenancy = await sharePort(config);
    await restoreIfAsked(home);
    const identity = await identityOf(config, home.disk);
    const member = new ReplicatedMember<Command, Result, Query, Answer>(home, identity, tenancy);
    await member.open();
    return member as typeof member & SubmitByType<Command, Results> & AskByType<Query, Answers>;
  } catch (error) {
    await tenancy?.leave();
    home?.release();
    throw startError(error);
  }
}

/**
 * Makes a closed member the only one of a cluster that has lost its majority for good. Commands that it never got are lost. Call it once,
 * at one survivor. Then open that member with `replicate()`, and add new ones.
 * @throws InvalidError if the members that answer are a majority with this one, or if its directory is in use or has no sound data
 */
export async function recover<Command, Result, Query, Answer, Saved>(
  machine: ReplicatedMachine<Command, Result, Query, Answer, Saved>,
  options: RecoverOptions,
): Promise<SurvivorFacts> {
  checkMachine(machine);
  const { dryRun = false, ...ofMember } = { ...options };
  checkChoice('dryRun', dryRun, [true, false]);
  let home: MachineHome | undefined;
  try {
    home = new MachineHome(machine, configOf(ofMember, 'recover()'));
    return await recoverSurvivor(home, dryRun);
  } catch (error) {
    throw startError(error);
  } finally {
    home?.release();
  }
}
