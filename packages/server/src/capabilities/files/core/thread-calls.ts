/** Calls between the member's thread and the file store's. All calls and answers of a turn travel as one message. */
import type { MessagePort } from 'node:worker_threads';
import { FileRefusal, type FileRefusalCode } from '@synod/coordination/files/model/file-refusal.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { RemoteCalls } from '../api/door-api.ts';

type Letter =
  | { readonly kind: 'call'; readonly id: number; readonly name: string; readonly input: unknown[] }
  | { readonly kind: 'result'; readonly id: number; readonly output: unknown }
  | {
      readonly kind: 'refusal';
      readonly id: number;
      readonly code: FileRefusalCode;
      readonly subject: string;
      readonly explanation: string;
    }
  | { readonly kind: 'error'; readonly id: number; readonly error: Error; readonly fields: object };

type Served = Readonly<Record<string, (...input: unknown[]) => unknown>>;

export class ThreadCalls<Calls> {
  /** The functions of the other thread. */
  readonly remote: RemoteCalls<Calls>;
  private readonly port: MessagePort;
  private readonly served: Served;
  private readonly waiting = new Map<number, PromiseWithResolvers<unknown>>();
  private outbox: Letter[] = [];
  private moving: ArrayBuffer[] = [];
  private lastId = 0;
  /** Why the other thread answers no more. */
  private ending: Error | undefined;

  constructor(port: MessagePort, served: object) {
    this.port = port;
    this.served = served as Served;
    this.remote = new Proxy({} as RemoteCalls<Calls>, {
      get:
        (_, name: string) =>
        (...input: unknown[]) =>
          this.call(name, input),
    });
    port.on('message', (letters: Letter[]) => {
      for (const letter of letters) this.receive(letter);
    });
  }

  /** For an argument or result that is sent now: moves its `bytes` instead of copying them. They must own their buffer. */
  move<Value extends object>(value: Value): Value {
    if ('bytes' in value && value.bytes instanceof Uint8Array)
      this.moving.push(value.bytes.buffer as ArrayBuffer);
    return value;
  }

  /** The other thread has ended. Rejects the calls that wait, and all later ones. */
  end(reason: Error): void {
    this.ending ??= reason;
    for (const { reject } of this.waiting.values()) reject(this.ending);
    this.waiting.clear();
  }

  private call(name: string, input: unknown[]): Promise<unknown> {
    if (this.ending !== undefined) return Promise.reject(this.ending);
    const answer = Promise.withResolvers<unknown>();
    this.waiting.set(++this.lastId, answer);
    this.send({ kind: 'call', id: this.lastId, name, input });
    return answer.promise;
  }

  private receive(letter: Letter): void {
    if (this.ending !== undefined) return;
    if (letter.kind === 'call') {
      void this.answer(letter);
      return;
    }
    const { resolve, reject } = present(this.waiting.get(letter.id), 'a call is answered once');
    this.waiting.delete(letter.id);
    if (letter.kind === 'result') resolve(letter.output);
    else if (letter.kind === 'refusal')
      reject(new FileRefusal(letter.code, letter.subject, letter.explanation));
    else reject(Object.assign(letter.error, letter.fields));
  }

  private async answer({ id, name, input }: Extract<Letter, { kind: 'call' }>): Promise<void> {
    try {
      const served = present(this.served[name], 'a thread calls only what the other one serves');
      this.send({ kind: 'result', id, output: await served.apply(this.served, input) });
    } catch (error) {
      if (error instanceof FileRefusal)
        this.send({
          kind: 'refusal',
          id,
          code: error.code,
          subject: error.subject,
          explanation: error.explanation,
        });
      // A cloned error loses fields such as `code`.
      else this.send({ kind: 'error', id, error: error as Error, fields: { ...(error as object) } });
    }
  }

  private send(letter: Letter): void {
    if (this.outbox.push(letter) > 1) return;
    setImmediate(() => {
      this.port.postMessage(this.outbox, this.moving);
      this.outbox = [];
      this.moving = [];
    });
  }
}

/** Gives the memory of bytes that own their buffer back now. The collector would let many blobs pile up first. */
export function freeBytesNow({ buffer }: Uint8Array): void {
  (buffer as ArrayBuffer).transfer(0);
}
