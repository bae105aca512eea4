/**
 * Group 0 as a worker sees it. The member sends the rows of a few small modules, so a put costs a worker nothing. Commands and
 * linearizable reads go to the member, whose answer comes after the rows that it implies.
 */

import { assert, type MemberId, type ReadBarrierFailure } from '@synod/consensus';
import {
  BASE_MODULES,
  ConnectedOutputs,
  type CoordinationMachine,
  createMachine,
  isNamedCorrupt,
  type MemberFacts,
  type StateCommand,
  type StateModule,
  StateModules,
} from '@synod/coordination';
import { MemoryBackend } from '@synod/coordination/backend/memory-backend.ts';
import { refined } from '@synod/coordination/control/cluster-clock.ts';
import { READ_ERRORS } from '@synod/coordination/service/measured-reads.ts';
import { VoterReports } from '@synod/coordination/service/placement/voter-reports.ts';
import type {
  Completion,
  CoordinationService,
  ServiceFailure,
} from '@synod/coordination/service/service-api.ts';
import type { ClusterTime } from '@synod/coordination/state/cluster-time.ts';
import { versionsModule } from '@synod/coordination/versions/versions-module.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import type { ClusterAccess } from '../../../engine/groups/group-parts.ts';
import type { RemoteCalls } from '../../../engine/threads/call-channel.ts';
import { MIRRORED_MODULES, type MirroredRow, type ParentCalls, type ParentFacts } from '../worker-calls.ts';

export interface ClusterMirrorParts {
  readonly id: MemberId;
  readonly clusterId: string;
  readonly founders: readonly MemberFacts[];
  readonly rank: number;
  readonly tickMs: number;
  readonly parent: RemoteCalls<ParentCalls>;
}

export class ClusterMirror implements ClusterAccess {
  readonly machine: CoordinationMachine;
  readonly service: CoordinationService;
  readonly voterReports: VoterReports;
  readonly replica = { read: (done: (failure: ReadBarrierFailure | undefined) => void) => this.read(done) };
  facts: ParentFacts;
  readonly time: ClusterTime = {
    nowMs: () => refined(this.facts.time.nowMs, NODE_RUNTIME),
    passedMs: () => refined(this.facts.time.passedMs, NODE_RUNTIME),
  };
  private readonly parts: ClusterMirrorParts;
  private readonly backend = new MemoryBackend();
  /** The tables that have changed since their modules were loaded. */
  private readonly changed = new Set<number>();

  constructor(parts: ClusterMirrorParts, rows: readonly MirroredRow[], facts: ParentFacts) {
    const { id, founders, rank, tickMs } = parts;
    this.parts = parts;
    this.facts = facts;
    const modules = new StateModules([...new Set([...BASE_MODULES, ...MIRRORED_MODULES])]);
    this.machine = createMachine({
      backend: this.backend,
      outputs: new ConnectedOutputs(),
      modules,
      founders,
    });
    this.service = this.makeService();
    this.voterReports = new VoterReports({
      self: id,
      rank,
      tickMs,
      replica: { status: () => this.facts.replica, syncMs: 0 },
      calls: { serve() {}, tell() {} },
      transport: {},
      isLinked: (peer) => this.facts.peers.has(peer),
      hindrance: () => undefined,
      nowMs: () => performance.now(),
    });
    this.replaceRows(rows);
    this.learn(facts);
    this.load();
  }

  learn(facts: ParentFacts): void {
    this.facts = facts;
    Object.assign(this.service, facts.service);
    this.raiseVersion(facts.clusterVersion);
    this.voterReports.mirror(facts.reports, facts.round);
  }

  write([table, key, value]: MirroredRow): void {
    this.changed.add(table);
    // The bytes are views of a whole message.
    if (value === undefined) this.backend.remove(table, key);
    else this.backend.put(table, Uint8Array.from(key), Uint8Array.from(value));
  }

  replaceRows(rows: readonly MirroredRow[]): void {
    for (const { number } of MIRRORED_MODULES.flatMap(({ tables }) => tables))
      for (const { key } of [...this.backend.scan(number, {})]) this.write([number, key, undefined]);
    for (const row of rows) this.write(row);
  }

  /** Call it after each message of the member, which has only whole commands. */
  load(): void {
    if (this.changed.size === 0) return;
    // The placements' listeners also stand for the list of groups.
    const due = MIRRORED_MODULES.filter(
      ({ name, tables }) => name === 'placements' || tables.some(({ number }) => this.changed.has(number)),
    );
    this.changed.clear();
    for (const module of due) this.machine.state(module).load();
  }

  private raiseVersion(version: number): void {
    const versions = this.machine.state(versionsModule);
    versions.current = Math.max(versions.current, version);
  }

  private read(done: (failure: ReadBarrierFailure | undefined) => void): void {
    void this.parts.parent.read().then(({ failure, clusterVersion }) => {
      this.raiseVersion(clusterVersion);
      done(failure);
    });
  }

  private look<Answer>(
    isLinearizable: boolean,
    completion: Completion<Answer | ServiceFailure>,
    look: () => Answer,
  ): void {
    const answer = (failure?: ReadBarrierFailure): void => {
      const code = failure ? READ_ERRORS[failure] : isNamedCorrupt(this.machine, this.parts.id) && 'corrupt';
      completion.complete(code ? { kind: 'serviceFailure', code } : look());
    };
    if (isLinearizable) this.read(answer);
    else answer();
  }

  private makeService(): CoordinationService {
    const { machine, parts } = this;
    const submit: CoordinationService['submit'] = (command, completion, caller) =>
      void parts.parent.submit(command, caller).then((result) => completion.complete(result as never));
    const stateOf = (module: StateModule) => {
      assert(MIRRORED_MODULES.includes(module), `a worker has the module ${module.name} of group 0`);
      return machine.state(module);
    };
    const facts = (): ParentFacts => this.facts;
    const service: Partial<CoordinationService> = {
      submit,
      submitTo: (_module, command: StateCommand, completion, caller) =>
        submit(command as never, completion as never, caller),
      ask: (module, isLinearizable, ask, completion) =>
        this.look(isLinearizable, completion, () => ask(stateOf(module as never) as never)),
      members: (isLinearizable, completion) =>
        this.look(isLinearizable, completion, () => ({
          kind: 'memberList' as const,
          members: machine.directory.list(),
        })),
      accessRefusal(caller, level) {
        if (!machine.auth.isEnabled) return undefined;
        return level === 'root' ? machine.rights.refusalOfRoot(caller) : machine.rights.refusalOfUser(caller);
      },
      activeAlarms: () => machine.alarms(),
      status: () => this.facts.status,
      memberId: parts.id,
      clusterId: parts.clusterId,
      get hasLeader() {
        return facts().status.leader !== undefined;
      },
      get term() {
        return facts().status.term;
      },
      get authEnabled() {
        return machine.auth.isEnabled;
      },
      get authRevision() {
        return machine.auth.revision;
      },
    };
    // Keys, leases, watches and maintenance stay with the member.
    return service as CoordinationService;
  }
}
