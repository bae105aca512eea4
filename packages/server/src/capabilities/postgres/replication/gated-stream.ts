/** A connection to the primary whose answers pass the gate. Clients get no other kind. */

import { Duplex } from 'node:stream';
import { pushDirectly, readDirectly, writeDirectly } from '@synod/network/sockets/direct-io.ts';
import { HELD_BYTES_MAX } from '../settings/limits.ts';
import { ANSWER, message } from '../wire/messages.ts';
import type { Rewrite } from '../wire/rewriters.ts';
import type { AnswerGate } from './gate.ts';

/** The end of an answer that has probably committed: the tag of a write, and then no open transaction. */
const COMMITTED = /(COMMIT|INSERT|UPDATE|DELETE|MERGE)[ \d]*\0Z.{4}I$/s;
const COMMITTED_BYTES_MAX = 24;
/** A plain BEGIN, and its whole answer. That answer says nothing about the database, so it need not wait. */
const BEGIN = /^Q.{4}begin[ ;]?\0$/is;
const BEGUN = Buffer.concat([message(ANSWER.complete, 'BEGIN'), message(ANSWER.ready, Buffer.from('T'))]);

export interface Rewrites {
  readonly request: Rewrite;
  readonly answer: Rewrite;
}

export class GatedStream extends Duplex {
  private readonly socket: Duplex;
  private readonly rewrites: Rewrites | undefined;
  private heldBytes = 0;
  private isLastRequestBegin = false;
  private isReaderFull = false;

  constructor(socket: Duplex, gate: AnswerGate, rewrites?: Rewrites, isInDoubt = (): boolean => false) {
    super({ allowHalfOpen: false });
    this.socket = socket;
    this.rewrites = rewrites;
    readDirectly(socket);
    socket.on('data', (received: Buffer) => {
      const chunk = rewrites?.answer(received) ?? received;
      const isHarmless = this.isLastRequestBegin && this.heldBytes === 0 && chunk.equals(BEGUN);
      this.isLastRequestBegin = false;
      this.heldBytes += chunk.length;
      if (isHarmless) return this.pass(true, chunk);
      this.pace();
      const end = chunk.toString('latin1', Math.max(0, chunk.length - COMMITTED_BYTES_MAX));
      gate.hold((mayPass) => this.pass(mayPass, chunk), COMMITTED.test(end));
    });
    // The `close` event follows. It waits its turn behind the last answers, unless these may never pass.
    socket.on('error', () => {});
    socket.on('close', () => {
      if (isInDoubt()) this.destroy();
      if (!this.destroyed) gate.hold((mayPass) => this.pass(mayPass, null));
    });
  }

  private pass(mayPass: boolean, chunk: Buffer | null): void {
    if (!mayPass) this.destroy();
    if (this.destroyed) return;
    this.heldBytes -= chunk?.length ?? 0;
    this.isReaderFull = !pushDirectly(this, chunk);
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
    this.isLastRequestBegin = chunk.length < BEGUN.length && BEGIN.test(chunk.toString('latin1'));
    if (writeDirectly(this.socket, chunk)) done();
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
