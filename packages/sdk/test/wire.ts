/** Relays TCP connections between a client and a member. A test can drop the member's answers, and close the connections. */
import { tracingChannel } from 'node:diagnostics_channel';
import type { TestContext } from 'node:test';
import { Relay, type RelayedLink } from '@synod/network/test/relay.ts';
import type { CallEvent } from '../src/index.ts';

const TIME_TO_ARRIVE_MS = 50;

export class Wire extends Relay {
  /** While true, the member's answers are dropped. */
  isDeaf = false;

  /** To the first of these endpoints. */
  static async to(context: TestContext, endpoints: string): Promise<Wire> {
    const wire = await new Wire().leadTo(endpoints).listen();
    context.after(() => wire.close());
    return wire;
  }

  get endpoints(): string {
    return this.url;
  }

  /** The next call of this method reaches the member, but the connection is lost before the answer arrives. */
  loseAnswerTo(method: string): void {
    const calls = tracingChannel<string, CallEvent>('synod.call');
    const start = (call: unknown): void => {
      if (!(call as CallEvent).method.endsWith(`/${method}`)) return;
      calls.start.unsubscribe(start);
      this.isDeaf = true;
      setTimeout(() => {
        this.disconnect();
        this.isDeaf = false;
      }, TIME_TO_ARRIVE_MS);
    };
    calls.start.subscribe(start);
  }

  protected override passAnswers({ near, far }: RelayedLink): void {
    far.on('data', (bytes) => this.isDeaf || near.write(bytes));
  }
}
