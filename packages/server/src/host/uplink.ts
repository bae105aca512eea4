/** An observer has no link to most members. So it passes what needs them up the tree, to the member at the top of its branch. */

import { HOPS_MAX } from '@synod/consensus';
import type { MemberQuestions } from '@synod/coordination/control/questions.ts';
import { type Question, question } from '@synod/coordination/control/questions.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { type OwnCall, OwnCallError, type OwnCalls, StaleCaller } from './own-calls.ts';

export const OBSERVER_CALL_MS = 15_000;

/** Both get the timeout of what they carry. */
const RELAY = question<Relayed, unknown>('uplink-relay', 0);
const OWN_CALL = question<OwnCall, Outcome>('uplink-call', 0);

interface Relayed {
  readonly question: string;
  readonly input: unknown;
  readonly timeoutMs: number;
  readonly hops: number;
}

interface Place {
  readonly self: string;
  /** An observer's parent, if it has a link to one. At a member it is `self`. */
  readonly next: string | undefined;
}

type Outcome = { readonly output: object } | { readonly status: StatusCode; readonly message: string };

export class Uplink {
  private readonly members: MemberQuestions;
  private readonly place: () => Place;

  constructor(members: MemberQuestions, calls: OwnCalls, place: () => Place) {
    this.members = members;
    this.place = place;
    members.serve(RELAY, (relayed) => this.relay(relayed));
    members.serve(
      OWN_CALL,
      (call): Promise<Outcome> =>
        calls.call(call).then(
          (output) => ({ output }),
          ({ status = STATUS.internal, message }: OwnCallError) => ({ status, message }),
        ),
    );
  }

  /** As `MemberCalls.ask`. */
  async ask<Input, Output>(
    { name, timeoutMs }: Question<Input, Output>,
    input: NoInfer<Input>,
  ): Promise<Output> {
    return (await this.relay({ question: name, input, timeoutMs, hops: 0 })) as Output;
  }

  /** The member checks the caller's rights. Rejects with OwnCallError. */
  async call<Output extends object>({ client: _, ...call }: OwnCall, timeoutMs: number): Promise<Output> {
    const outcome = await this.ask({ ...OWN_CALL, timeoutMs }, call).catch(({ message }: Error) => ({
      status: STATUS.unavailable,
      message: `this observer got no answer from a member (${message}). Ask one of \`synod member list\` with --endpoints`,
    }));
    if ('output' in outcome) return outcome.output as Output;
    throw outcome.status === STATUS.unauthenticated
      ? new StaleCaller()
      : new OwnCallError(outcome.status, outcome.message);
  }

  private async relay(relayed: Relayed): Promise<unknown> {
    const { question: name, input, timeoutMs, hops } = relayed;
    const { self, next } = this.place();
    if (next === self) return await this.members.ask(self, { name, timeoutMs }, input);
    if (next === undefined || hops >= HOPS_MAX) throw new Error('its branch of the tree is cut off');
    return await this.members.ask(next, { ...RELAY, timeoutMs }, { ...relayed, hops: hops + 1 });
  }
}
