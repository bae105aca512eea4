/** One direction between two members, which all their connections share. */
import { Transform } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

/** Connections take turns with pieces of this size, as TCP's do with packets. */
const PIECE_BYTES = 4096;

export class Wire {
  readonly delayMs: number;
  carriedBytes = 0;
  private readonly bytesPerMs: number;
  /** When it has sent all that it has taken. */
  private idleAtMs = 0;

  constructor({ delayMs = 0, bytesPerMs = Number.POSITIVE_INFINITY }) {
    this.delayMs = delayMs;
    this.bytesPerMs = bytesPerMs;
  }

  /** Resolves when the bytes have left. */
  async carry(bytes: number): Promise<void> {
    const nowMs = performance.now();
    this.carriedBytes += bytes;
    this.idleAtMs = Math.max(this.idleAtMs, nowMs) + bytes / this.bytesPerMs;
    if (this.idleAtMs - nowMs >= 1) await sleep(this.idleAtMs - nowMs);
  }
}

/** Passes the bytes of one connection at the pace of its present wire, and at once while it has none. */
export function pacedBy(wireNow: () => Wire | undefined): Transform {
  return new Transform({
    async transform(chunk: Buffer, _, done) {
      let rest = chunk;
      for (let wire = wireNow(); wire !== undefined && rest.length > 0; wire = wireNow()) {
        const piece = rest.subarray(0, PIECE_BYTES);
        rest = rest.subarray(piece.length);
        await wire.carry(piece.length);
        this.push(piece);
      }
      done(null, rest.length > 0 ? rest : undefined);
    },
  });
}
