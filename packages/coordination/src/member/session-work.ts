/** What a member does for the tree's sessions: for the clients that are connected to it, and for all while it leads. */

import type { Failure } from '../machine/commands.ts';
import type { CoordinationMachine } from '../machine/machine.ts';
import { AttendedSessions } from '../service/attended-sessions.ts';
import type { LeaderCalls, LeadershipParts } from '../service/leader-calls.ts';
import { LeaderSessions } from '../service/leader-sessions.ts';
import type { CoordinationService, ServiceFailure } from '../service/service-api.ts';
import { MEMBER_CALLER } from '../state/caller.ts';
import type { TreeResult } from '../tree/tree-commands.ts';
import { treeModule } from '../tree/tree-module.ts';
import type { CoordinationMemberParts } from './coordination-member-parts.ts';

export interface SessionWorkParts
  extends Pick<CoordinationMemberParts, 'replica' | 'leaseExtensionMs' | 'paces' | 'time'> {
  readonly machine: CoordinationMachine;
  /** The quorum rounds of renewals. */
  readonly rounds: LeadershipParts['replica'];
  readonly leaderCalls: LeaderCalls;
  readonly nowMs: () => number;
  readonly submit: CoordinationService['submitTo'];
}

export class SessionWork {
  readonly attended: AttendedSessions;
  readonly keeper: LeaderSessions;

  constructor(parts: SessionWorkParts) {
    const { machine, paces, submit } = parts;
    const tree = machine.state(treeModule);
    this.attended = new AttendedSessions({
      ...parts,
      tree,
      hasLeader: () => parts.replica.status().leader !== undefined,
      submit: (command, completion) => submit(treeModule, command, completion),
    });
    this.keeper = new LeaderSessions({
      ...parts,
      tree,
      replica: parts.rounds,
      extensionMs: parts.leaseExtensionMs,
      expiriesABatch: paces.leaseExpiriesABatch,
      reapIntervalMs: paces.znodeReapIntervalMs,
      submit: (command, done) => {
        const complete = (result: TreeResult | Failure | ServiceFailure): void =>
          done(result.kind === 'serviceFailure' || result.kind === 'failure' ? undefined : result);
        submit(treeModule, command, { complete }, MEMBER_CALLER);
      },
    });
  }

  tick(expiryMs: number): void {
    this.attended.tick();
    this.keeper.tick(expiryMs);
  }
}
