/** Calls between two threads or processes. All calls and answers of a turn travel as one message, and keep their order. */
import { present } from '@synod/coordination/state/present.ts';

/** Functions of the other side. Arguments and results are cloned. */
export type RemoteCalls<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends (...input: infer Input) => infer Output
    ? (...input: Input) => Promise<Awaited<Output>>
    : never;
};

/** The same functions, without an answer. */
export type RemoteNotices<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends (...input: infer Input) => unknown
    ? (...input: Input) => void
    : never;
};

/** What one side serves. Each function may answer later. */
export type LocalCalls<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends (...input: infer Input) => infer Output
    ? (...input: Input) => Output | Promise<Awaited<Output>> | Awaited<Output>
    : never;
};

export type ChannelLetter =
  /** An id of 0 wants no answer. */
  | readonly [kind: 'call', id: number, name: string, input: unknown[]]
  | readonly [kind: 'result', id: number, output: unknown]
  | readonly [kind: 'error', id: number, error: Error, fields: object, classAt: number];

export interface CallChannelParts {
  readonly served: object;
  readonly post: (letters: ChannelLetter[]) => void;
  /** A cloned error loses its class, except for these. Both sides need the same list. A subclass comes before its parent. */
  readonly errorClasses: readonly (abstract new (
    ...input: never[]
  ) => Error)[];
}

type Served = Readonly<Record<string, (...input: unknown[]) => unknown>>;

export class CallChannel<Calls> {
  readonly remote: RemoteCalls<Calls> = this.proxy((name, input) => this.call(name, input));
  readonly tell: RemoteNotices<Calls> = this.proxy((name, input) => this.send(['call', 0, name, input]));
  private readonly parts: CallChannelParts;
  private readonly waiting = new Map<number, PromiseWithResolvers<unknown>>();
  private outbox: ChannelLetter[] = [];
  private lastId = 0;
  /** Why the other side answers no more. */
  private ending: Error | undefined;

  constructor(parts: CallChannelParts) {
    this.parts = parts;
  }

  /** Takes what the other side has posted. */
  receive(letters: readonly ChannelLetter[]): void {
    for (const letter of letters) {
      if (this.ending !== undefined) return;
      if (letter[0] !== 'call') this.settle(letter);
      else if (letter[1] === 0) this.run(letter[2], letter[3]);
      else void this.answer(letter[1], letter[2], letter[3]);
    }
  }

  /** The other side has ended. Rejects the calls that wait, and all later ones. */
  end(reason: Error): void {
    this.ending ??= reason;
    for (const { reject } of this.waiting.values()) reject(this.ending);
    this.waiting.clear();
  }

  private proxy<Functions extends object>(call: (name: string, input: unknown[]) => unknown): Functions {
    return new Proxy({} as Functions, {
      get:
        (_, name: string) =>
        (...input: unknown[]) =>
          call(name, input),
    });
  }

  private call(name: string, input: unknown[]): Promise<unknown> {
    if (this.ending !== undefined) return Promise.reject(this.ending);
    const answer = Promise.withResolvers<unknown>();
    this.waiting.set(++this.lastId, answer);
    this.send(['call', this.lastId, name, input]);
    return answer.promise;
  }

  private settle(letter: Exclude<ChannelLetter, { 0: 'call' }>): void {
    const { resolve, reject } = present(this.waiting.get(letter[1]), 'a call is answered once');
    this.waiting.delete(letter[1]);
    if (letter[0] === 'result') {
      resolve(letter[2]);
      return;
    }
    const [, , error, fields, classAt] = letter;
    const prototype = this.parts.errorClasses[classAt]?.prototype ?? Object.getPrototypeOf(error);
    reject(Object.setPrototypeOf(Object.assign(error, fields), prototype));
  }

  private run(name: string, input: unknown[]): unknown {
    const served = this.parts.served as Served;
    return present(served[name], 'one side calls only what the other one serves').apply(served, input);
  }

  private async answer(id: number, name: string, input: unknown[]): Promise<void> {
    try {
      this.send(['result', id, await this.run(name, input)]);
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown : new Error(String(thrown));
      const classAt = this.parts.errorClasses.findIndex((one) => error instanceof one);
      // A cloned error also loses fields such as `code`.
      this.send(['error', id, error, { ...error }, classAt]);
    }
  }

  private send(letter: ChannelLetter): void {
    if (this.ending !== undefined || this.outbox.push(letter) > 1) return;
    setImmediate(() => {
      const letters = this.outbox;
      this.outbox = [];
      if (this.ending === undefined) this.parts.post(letters);
    });
  }
}
