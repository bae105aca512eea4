/** A relay between a client and a member that closes a connection after it has passed on a given number of the member's bytes. */
import { Relay, type RelayedLink } from '@synod/network/test/relay.ts';

export class CuttingRelay extends Relay {
  /** What the member may send on each new connection. */
  private bytesPerConnection = Number.POSITIVE_INFINITY;
  private onCut: () => void = () => undefined;

  /** Closes all connections, and refuses new ones. */
  block(): void {
    this.isHidden = true;
    this.disconnect();
  }

  /** Accepts connections again. */
  open(bytesPerConnection = Number.POSITIVE_INFINITY): void {
    this.isHidden = false;
    this.bytesPerConnection = bytesPerConnection;
  }

  /** Accepts one connection, and resolves when it has been cut after this number of bytes. */
  async cutAfter(bytes: number): Promise<void> {
    this.open(bytes);
    await new Promise<void>((resolve) => {
      this.onCut = resolve;
    });
  }

  protected override passAnswers({ near, far }: RelayedLink): void {
    let left = this.bytesPerConnection;
    far.on('data', (chunk: Buffer) => {
      if (left === 0) return;
      const passed = chunk.subarray(0, left);
      left -= passed.length;
      if (left > 0) return void near.write(passed);
      this.isHidden = true;
      near.end(passed, () => far.destroy());
      this.onCut();
    });
  }
}
