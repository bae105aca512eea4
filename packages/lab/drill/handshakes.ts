/** Keeps opening verified connections to one port of a managed member, and notes the certificates. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectSecurely } from 'node:tls';
import { MANAGED_PORTS } from './machine.ts';

/** On average. Many ports are tried at once, and the members need the processor for the load too. */
const PAUSE_MS = 2_000;
const TIMEOUT_MS = 10_000;
/** PostgreSQL's clients send this before TLS. */
const SSL_REQUEST = Buffer.from('0000000804d2162f', 'hex');

export class Handshakes {
  readonly address: string;
  readonly seen: { readonly startedMs: number; readonly serialNumber: string; readonly issuer: string }[] =
    [];
  lastError: unknown;
  private isStopped = false;
  private readonly running: Promise<void>;

  constructor(host: string, port: number, authorityFile: string) {
    this.address = `${host}:${port}`;
    this.running = this.run(host, port, authorityFile);
  }

  renewalsSince(sinceMs: number): number {
    const later = this.seen.filter(({ startedMs }) => startedMs > sinceMs);
    return new Set(later.map(({ serialNumber }) => serialNumber)).size - 1;
  }

  stop(): Promise<void> {
    this.isStopped = true;
    return this.running;
  }

  private async run(host: string, port: number, authorityFile: string): Promise<void> {
    while (!this.isStopped) {
      const startedMs = performance.now();
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      const socket = connect(port, host);
      try {
        if (port === MANAGED_PORTS.postgres) {
          socket.write(SSL_REQUEST);
          await once(socket, 'data', { signal });
        }
        // The peer port then refuses this client, which has no certificate.
        const secure = connectSecurely({ socket, host, ca: readFileSync(authorityFile) }).on(
          'error',
          () => {},
        );
        await once(secure, 'secureConnect', { signal });
        const { serialNumber, issuer } = secure.getPeerX509Certificate()!;
        this.seen.push({ startedMs, serialNumber, issuer });
        secure.end().resume();
      } catch (error) {
        this.lastError = error;
        socket.destroy();
      }
      await sleep(2 * PAUSE_MS * Math.random());
    }
  }
}
