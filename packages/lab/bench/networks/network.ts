/**
 * The network of one measurement. Each member has a namespace with two devices. Clients use a bridge that changes nothing.
 * Peers use TUN devices, and the program in `router/` carries their packets.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildGoProgram } from '../../harness/install.ts';
import { connectToHub, createHub, shell } from '../../harness/namespaces.ts';
import { GO_PROGRAMS } from '../../harness/paths.ts';

const ROUTER = join(GO_PROGRAMS, 'router');
/** Members are known by their places. */
export const PLACES: readonly number[] = [0, 1, 2];
/** Each connection sends something within this time, and is then reset. */
const BREAK_MS = 300;

export interface Link {
  readonly roundTripMs?: number;
  /** The share of packets that each direction loses. */
  readonly loss?: number;
  /** For each direction. */
  readonly bitsPerSecond?: number;
  /** Larger packets are dropped without a word, as with a wrong MTU. */
  readonly packetBytesMax?: number;
}

export const machineAt = (place: number) => ({
  clientHost: `10.77.0.${place + 1}`,
  peerHost: `10.78.0.${place + 1}`,
  commandPrefix: ['ip', 'netns', 'exec', `m${place + 1}`],
});

export function buildRouter(): void {
  buildGoProgram(ROUTER, { module: join(import.meta.dirname, 'router') });
}

export class Network {
  private readonly router: Writable;

  private constructor(router: Writable) {
    this.router = router;
  }

  /** All links are perfect at first. The network ends with the namespaces of this process. */
  static async create(congestionControl?: string): Promise<Network> {
    createHub();
    const devices = PLACES.map((place) => `peers${place}`);
    const router = spawn(ROUTER, devices, { stdio: ['pipe', 'pipe', 'inherit'] });
    router.on('exit', () => {
      throw new Error('the router has ended: see its output above');
    });
    await once(router.stdout, 'data');
    for (const [place, device] of devices.entries()) {
      const name = `m${place + 1}`;
      connectToHub(name, machineAt(place).clientHost);
      shell(`ip link set ${device} netns ${name}
        ip -n ${name} address add ${machineAt(place).peerHost}/24 dev ${device}
        ip -n ${name} link set ${device} up`);
      if (congestionControl !== undefined) {
        const setting = `net.ipv4.tcp_congestion_control=${congestionControl}`;
        execFileSync('ip', ['netns', 'exec', name, 'sysctl', '-qw', setting]);
      }
    }
    return new Network(router.stdin);
  }

  /** Sets both directions between each of `some` and each of `others`. */
  set(
    { roundTripMs = 0, loss = 0, bitsPerSecond = 0, packetBytesMax = 0 }: Link,
    some = PLACES,
    others = PLACES,
  ): void {
    for (const one of some)
      for (const other of others)
        for (const direction of [`${one} ${other}`, `${other} ${one}`])
          this.router.write(`${direction} ${roundTripMs / 2} ${loss} ${bitsPerSecond} ${packetBytesMax}\n`);
  }

  /** Resets the connections between members, as a firewall does that has lost its table. */
  async breakLinks(): Promise<void> {
    const everywhere = (command: (place: number) => string): void =>
      shell(PLACES.map((at) => `${machineAt(at).commandPrefix.join(' ')} nft '${command(at)}'`).join('\n'));
    everywhere(
      (place) => `table ip break { chain out { type filter hook output priority 0;
        oifname peers${place} meta l4proto tcp reject with tcp reset; }; }`,
    );
    await sleep(BREAK_MS);
    everywhere(() => 'delete table ip break');
  }
}
