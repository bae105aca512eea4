/** An observer has no link to most members. So it passes what needs them up the tree, to the member at the top of its branch. */
import { HOPS_MAX } from '@synod/consensus';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import type { MemberQuestions } from './member-calls.ts';
import { type OwnCall, OwnCallError, type OwnCalls, StaleCaller } from './own-calls.ts';

export const OBSERVER_CALL_MS = 15_000;

const RELAY = 'uplink-relay';
const OWN_CALL = 'uplink-call';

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
    members.serve<Relayed>(RELAY, (relayed) => this.relay(relayed));
    members.serve<OwnCall>(
      OWN_CALL,
      (call): Promise<Outcome> =>
        calls.call(call).then(
          (output) => ({ output }),
          ({ status = STATUS.internal, message }: OwnCallError) => ({ status, message }),
        ),
    );
  }

  /** As `MemberCalls.ask`. */
  ask<Output>(question: string, input: unknown, timeoutMs: number): Promise<Output> {
    return this.relay({ question, input, timeoutMs, hops: 0 });
  }

  /** The member checks the caller's rights. Rejects with OwnCallError. */
  async call<Output extends object>({ client: _, ...call }: OwnCall, timeoutMs: number): Promise<Output> {
    const outcome = await this.ask<Outcome>(OWN_CALL, call, timeoutMs).catch(({ message }: Error) => ({
      status: STATUS.unavailable,
      message: `this observer got no answer from a member (${message}). Ask one of \`synod member list\` with --endpoints`,
    }));
    if ('output' in outcome) return outcome.output as Output;
    throw outcome.status === STATUS.unauthenticated
      ? new StaleCaller()
      : new OwnCallError(outcome.status, outcome.message);
  }

  private async relay<Output>(relayed: Relayed): Promise<Output> {
    const { question, input, timeoutMs, hops } = relayed;
    const { self, next } = this.place();
    if (next === self) return await this.members.ask(self, question, input, timeoutMs);
    if (next === undefined || hops >= HOPS_MAX) throw new Error('its branch of the tree is cut off');
    return await this.members.ask(next, RELAY, { ...relayed, hops: hops + 1 }, timeoutMs);
  }
}
