/** Sends small calls of one action in one request, if they are made at the same moment. Each keeps its own id and its own outcome. */
import { BURST_CALLS_MAX, type BurstCall, type BurstOutput } from '@synod/client/queue-messages.ts';

interface WaitingCall extends BurstCall {
  readonly resolve: (output: unknown) => void;
  readonly reject: (error: unknown) => void;
}

export interface BurstPorts {
  alone(action: string, call: BurstCall): Promise<unknown>;
  together(action: string, calls: readonly BurstCall[]): Promise<BurstOutput>;
}

export class QueueBursts {
  private readonly ports: BurstPorts;
  private readonly waiting: WaitingCall[] = [];
  private action = '';

  constructor(ports: BurstPorts) {
    this.ports = ports;
  }

  add(action: string, { Input, Invocation }: BurstCall): Promise<unknown> {
    if (action !== this.action || this.waiting.length === BURST_CALLS_MAX) this.flush();
    this.action = action;
    // A lone call waits for no timer, and for no turn of the event loop.
    if (this.waiting.length === 0) void Promise.resolve().then(() => this.flush());
    return new Promise((resolve, reject) => this.waiting.push({ Input, Invocation, resolve, reject }));
  }

  /** Call it before any other call of the queue, so that all leave in their order. */
  flush(): void {
    const { action, ports } = this;
    const calls = this.waiting.splice(0);
    if (calls.length < 2) {
      for (const call of calls) call.resolve(ports.alone(action, call));
      return;
    }
    ports
      .together(
        action,
        calls.map(({ Input, Invocation }) => ({ Input, Invocation })),
      )
      .then(
        ({ Outputs }) => {
          // A refused call goes again by itself, and so gets its own error.
          for (const [at, call] of calls.entries()) call.resolve(Outputs[at] ?? ports.alone(action, call));
        },
        (error: unknown) => {
          for (const call of calls) call.reject(error);
        },
      );
  }
}
