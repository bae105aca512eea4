/** The ways in which planted bugs change a core. Only mutants may use them. */
import {
  type ConsensusCore,
  type Effect,
  type Input,
  type MemberId,
  PaxosCore,
  type PeerMessage,
  RaftCore,
} from '@synod/consensus';
import type { PaxosMessage } from '@synod/consensus/paxos/messages.ts';
import type { RaftMessage } from '@synod/consensus/raft/messages.ts';
import { RuleBroken } from '../model/rule-broken.ts';

export type SendEffect = Extract<Effect, { kind: 'send' }>;
export type PatchCore = (core: ConsensusCore) => void;

/** Returns the patches for one protocol. `as` throws if the core is of another protocol. */
function patchesOf<Core extends ConsensusCore, Message extends PeerMessage>(
  as: (core: ConsensusCore) => Core,
) {
  return {
    /** Runs `act` after each step, before its effects are drained. */
    afterEachStep:
      (act: (core: Core, input: Input) => void): PatchCore =>
      (plain) => {
        const core = as(plain);
        const step = core.step.bind(core);
        core.step = (input) => {
          step(input);
          act(core, input);
        };
      },

    /** Runs `act` instead of each step. It may call `step`. */
    insteadOfStep:
      (act: (core: Core, input: Input, step: () => void) => void): PatchCore =>
      (plain) => {
        const core = as(plain);
        const step = core.step.bind(core);
        core.step = (input) => act(core, input, () => step(input));
      },

    /** Replaces inputs; undefined drops one. */
    insteadOfInput:
      (change: (core: Core, input: Input) => Input | undefined): PatchCore =>
      (plain) => {
        const core = as(plain);
        const step = core.step.bind(core);
        core.step = (input) => {
          const changed = change(core, input);
          if (changed !== undefined) step(changed);
        };
      },

    /** Replaces received messages of one kind; undefined drops one. */
    insteadOfMessage:
      <Kind extends Message['kind']>(
        kind: Kind,
        change: (
          core: Core,
          message: Extract<Message, { kind: Kind }>,
          from: MemberId,
        ) => Message | undefined,
      ): PatchCore =>
      (plain) => {
        const core = as(plain);
        const step = core.step.bind(core);
        core.step = (input) => {
          if (input.kind !== 'message' || input.message.kind !== kind) return step(input);
          const message = change(core, input.message as Extract<Message, { kind: Kind }>, input.from);
          if (message !== undefined) step({ ...input, message });
        };
      },

    /** Changes how messages of one kind are sent. */
    insteadOfSend:
      <Kind extends Message['kind']>(
        kind: Kind,
        change: (
          core: Core,
          message: Extract<Message, { kind: Kind }>,
          send: SendEffect,
        ) => Partial<SendEffect>,
      ): PatchCore =>
      (plain) => {
        const core = as(plain);
        const drain = core.drain.bind(core);
        core.drain = () =>
          drain().map((effect) => {
            if (effect.kind !== 'send' || effect.message.kind !== kind) return effect;
            const message = effect.message as Extract<Message, { kind: Kind }>;
            return { ...effect, ...change(core, message, effect) };
          });
      },
  };
}

export const raftPatches = patchesOf<RaftCore, RaftMessage>((core) => {
  if (core instanceof RaftCore) return core;
  throw new RuleBroken('mutant', 'this bug can be planted only in Raft');
});

export const paxosPatches = patchesOf<PaxosCore, PaxosMessage>((core) => {
  if (core instanceof PaxosCore) return core;
  throw new RuleBroken('mutant', 'this bug can be planted only in Multi-Paxos');
});
