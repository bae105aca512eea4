/** The way to one member's peer port, with the delay and the bandwidth of a link between two cities. */
import type { Socket } from 'node:net';
import { Relay, type RelayedLink } from '@synod/network/test/relay.ts';

/** In each direction. */
const DELAY_MS = 10;
/** 100 Mbit/s, for each direction of each connection. */
const BYTES_PER_MS = 12_500;
/** The sender is stopped while the link has more to send than this. */
const BACKLOG_MS_MAX = 20;

export class SlowLink extends Relay {
  protected override passAnswers({ near, far }: RelayedLink): void {
    carry(far, near);
  }

  protected override accept(near: Socket): RelayedLink | undefined {
    const link = super.accept(near);
    if (link !== undefined) carry(near.unpipe(link.far), link.far);
    return link;
  }

  /** `carry` closes, after the last byte. */
  protected override passClose(): void {}
}

function carry(from: Socket, to: Socket): void {
  /** When the link has sent all that it has taken. */
  let idleMs = 0;
  let delivered = Promise.resolve();
  const later = (deliver: () => void): void => {
    const due = new Promise((resolve) =>
      setTimeout(resolve, Math.max(0, idleMs - performance.now()) + DELAY_MS),
    );
    delivered = Promise.all([delivered, due]).then(deliver);
  };
  const regulate = (): void => {
    if (to.writableNeedDrain || idleMs - performance.now() > BACKLOG_MS_MAX) from.pause();
    else from.resume();
  };
  from.on('data', (bytes: Buffer) => {
    idleMs = Math.max(idleMs, performance.now()) + bytes.length / BYTES_PER_MS;
    regulate();
    later(() => {
      to.write(bytes);
      regulate();
    });
  });
  from.on('close', () => later(() => to.end().resume())).resume();
  to.on('drain', regulate);
}
