/** What the limits on connections see of a socket. */
import { EventEmitter } from 'node:events';

export class FakeSocket extends EventEmitter {
  readonly remoteAddress: string | undefined;
  destroyed = false;
  bytesRead = 1;
  _handle = { fd: 3 };

  constructor(remoteAddress?: string) {
    super();
    this.remoteAddress = remoteAddress;
  }

  destroy(): void {
    this.destroyed = true;
    this.emit('close');
  }
}
