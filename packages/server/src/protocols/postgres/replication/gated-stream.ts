/** A connection to the primary whose answers pass the gate. Clients get no other kind. */
import { Duplex } from 'node:stream';
import { HELD_BYTES_MAX } from '../settings/limits.ts';
import type { AnswerGate } from './gate.ts';

export class GatedStream extends Duplex {
  private readonly socket: Duplex;
  private heldBytes = 0;
  private isReaderFull = false;

  constructor(socket: Duplex, gate: AnswerGate) {
    super({ allowHalfOpen: false });
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.heldBytes += chunk.length;
      this.pace();
      gate.hold((mayPass) => this.pass(mayPass, chunk));
    });
    // The `close` event follows. It waits its turn behind the last answers.
    socket.on('error', () => {});
    socket.on('close', () => {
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

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.socket.write(chunk, () => done());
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
