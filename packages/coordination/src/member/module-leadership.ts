/** Runs the leader's work of all modules (`StateModule.lead`) while this member leads, and passes messages to it. */
import { MalformedBytes, type ReplicaApi } from '@synod/consensus';
import type { CoordinationMachine } from '../machine/machine.ts';
import { confirmLeadership, type LeaderCalls } from '../service/leader-calls.ts';
import { decodeLeaderMessage, type LeaderMessage } from '../service/leader-message.ts';
import { METHOD } from '../service/peer-calls.ts';
import type {
  LeaderHost,
  LeaderWork,
  ModuleState,
  StateCommand,
  StateResult,
} from '../state/state-module.ts';

export interface ModuleLeadershipParts {
  readonly machine: Pick<CoordinationMachine, 'modules' | 'state' | 'atRest' | 'isUnloaded'>;
  readonly replica: Pick<ReplicaApi, 'read'>;
  readonly leaderCalls: Pick<LeaderCalls, 'serve'>;
  readonly nowMs: () => number;
  readonly reaches: LeaderHost['reaches'];
  readonly submit: LeaderHost['submit'];
}

export class ModuleLeadership {
  private readonly parts: ModuleLeadershipParts;
  /** The epoch in which this member leads. Undefined: it does not lead. */
  private epoch: number | undefined = undefined;
  /** By the module's name. */
  private readonly works = new Map<string, LeaderWork>();

  constructor(parts: ModuleLeadershipParts) {
    this.parts = parts;
    parts.leaderCalls.serve(METHOD.leaderMessage, {
      read: decodeLeaderMessage,
      answer: (message, answer) => this.whenConfirmed(answer, () => this.pass(message, answer)),
    });
  }

  roleChanged(leads: boolean, epoch: number): void {
    if (leads && this.epoch === epoch) return;
    this.stop();
    if (leads) this.begin(epoch);
  }

  tick(expiryMs: number): void {
    if (this.parts.machine.isUnloaded) return;
    for (const work of this.works.values()) work.tick(expiryMs);
  }

  stop(): void {
    this.epoch = undefined;
    for (const work of this.works.values()) work.stop?.();
    this.works.clear();
  }

  private begin(epoch: number): void {
    const { machine, nowMs, reaches, submit } = this.parts;
    this.epoch = epoch;
    for (const module of machine.modules.list) {
      const state: ModuleState<StateCommand, StateResult> = machine.state(module);
      const work = module.lead?.(state, { epoch, nowMs, reaches, submit });
      if (work !== undefined) this.works.set(module.name, work);
    }
  }

  /** A deposed leader must not promise what its successor does not know, so a quorum confirms the leadership first. */
  private whenConfirmed(answer: (payload: undefined) => void, job: () => void): void {
    const { epoch } = this;
    if (epoch === undefined) {
      answer(undefined);
      return;
    }
    confirmLeadership(
      this.parts,
      () => this.epoch === epoch,
      (leads) => (leads ? job() : answer(undefined)),
    );
  }

  private pass({ module, content }: LeaderMessage, answer: (payload: Uint8Array | undefined) => void): void {
    try {
      this.works.get(module)?.hear?.(content, answer);
    } catch (error) {
      // The sender gets no answer to a message that cannot be read.
      if (!(error instanceof MalformedBytes)) throw error;
    }
  }
}
