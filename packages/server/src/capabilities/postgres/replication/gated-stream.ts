/** A connection to the primary whose answers pass the gate. Clients get no other kind. */

import { Duplex } from 'node:stream';
import { EARLY_QUESTION_MS, HELD_BYTES_MAX } from '@synod/coordination/postgres/limits.ts';
import { ANSWER, message } from '../wire/messages.ts';
import type { Rewrite } from '../wire/rewriters.ts';
import type { AnswerGate, GateMoment } from './gate.ts';

/**
 * Guesses that affect only speed. The WAL of a commit proves the reign, so a request that commits needs no question.
 * Neither, probably, does a request after a write that has committed by itself.
 */
const COMMITS = /^(Q.{4}|P.{4}\0)(commit|end)\b/is;
const WROTE_ALONE = /(INSERT|UPDATE|DELETE|MERGE)[ \d]*\0Z.{4}I$/s;
const GUESSED_BYTES = 24;
/** A plain BEGIN, and its whole answer. That answer says nothing about the database, so it need not wait. */
const BEGIN = /^Q.{4}begin[ ;]?\0$/is;
const BEGUN = Buffer.concat([message(ANSWER.complete, 'BEGIN'), message(ANSWER.ready, Buffer.from('T'))]);

export interface Rewrites {
  readonly request: Rewrite;
  readonly answer: Rewrite;
}

export interface GatedOptions {
  /** The session can read WAL or files, and so sees changes before their commit. */
  readonly revealsWal: boolean;
  readonly rewrites?: Rewrites;
  readonly isInDoubt?: () => boolean;
}

export class GatedStream extends Duplex {
  private readonly socket: Duplex;
  private readonly rewrites: Rewrites | undefined;
  private readonly gate: AnswerGate;
  /** When the client's last bytes arrived. */
  private request: { readonly moment: GateMoment; readonly atMs: number } | undefined;
  private hasWrittenAlone = false;
  private heldBytes = 0;
  private isLastRequestBegin = false;
  private isReaderFull = false;

  constructor(socket: Duplex, gate: AnswerGate, { revealsWal, rewrites, isInDoubt }: GatedOptions) {
    super({ allowHalfOpen: false });
    this.socket = socket;
    this.gate = gate;
    this.rewrites = rewrites;
    socket.on('data', (received: Buffer) => {
      const chunk = rewrites?.answer(received) ?? received;
      const isHarmless = this.isLastRequestBegin && this.heldBytes === 0 && chunk.equals(BEGUN);
      this.isLastRequestBegin = false;
      this.heldBytes += chunk.length;
      if (isHarmless) return this.pass(true, chunk);
      this.pace();
      const verdict = (mayPass: boolean): void => this.pass(mayPass, chunk);
      if (revealsWal) return gate.hold(verdict);
      const { request } = this;
      const isPrompt = request !== undefined && performance.now() - request.atMs < EARLY_QUESTION_MS;
      gate.holdAnswer(verdict, isPrompt ? request.moment : gate.now());
      this.hasWrittenAlone = WROTE_ALONE.test(
        chunk.toString('latin1', Math.max(0, chunk.length - GUESSED_BYTES)),
      );
    });
    // The `close` event follows. It waits its turn behind the last answers, unless these may never pass.
    socket.on('error', () => {});
    socket.on('close', () => {
      if (isInDoubt?.()) this.destroy();
      if (!this.destroyed) gate.hold((mayPass) => this.pass(mayPass, null));
    });
  }

  private pass(mayPass: boolean, chunk: Buffer | null): void {
    if (!mayPass) this.destroy();
    if (this.destroyed) return;
    this.heldBytes -= chunk?.length ?? 0;
    this.isReaderFull = !this.push(chunk);
    this.pace();
  }

  private pace(): void {
    if (this.isReaderFull || this.heldBytes > HELD_BYTES_MAX) this.socket.pause();
    else this.socket.resume();
  }

  override _read(): void {
    this.isReaderFull = false;
    this.pace();
  }

  override _write(received: Buffer, _encoding: string, done: () => void): void {
    const chunk = this.rewrites?.request(received) ?? received;
    const start = chunk.toString('latin1', 0, GUESSED_BYTES);
    this.isLastRequestBegin = BEGIN.test(start);
    this.request = { moment: this.gate.now(), atMs: performance.now() };
    if (!this.isLastRequestBegin && !this.hasWrittenAlone && !COMMITS.test(start)) this.gate.expectAnswer();
    if (this.socket.write(chunk)) done();
    else this.socket.once('drain', done);
  }

  override _final(done: () => void): void {
    this.socket.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.socket.destroy();
    done(error);
  }
}
