/** Connects health checks to their targets, as far as the rules allow. A name is resolved once, so that it cannot change in between. */
import type { LookupAddress } from 'node:dns';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { addressesOf } from '@synod/network/sockets/localhost.ts';
import {
  connectToHost,
  type HostResolution,
  socketReady,
  unlessAborted,
} from '@synod/network/sockets/open-socket.ts';
import type { CheckTls, Place } from './check-plan.ts';
import { isLoopback, type TargetRules } from './target-rules.ts';

const SYSTEM: HostResolution = {
  addressesOf: (host) => addressesOf(host),
  connect: (place) => connect({ ...place, noDelay: true }),
  staggerMs: 250,
};

export interface SecureOptions {
  readonly tls: CheckTls;
  /** The application protocols to offer. */
  readonly protocols: readonly string[];
}

export class GuardedDialer {
  private readonly rules: TargetRules;
  private readonly system: HostResolution;
  /** By host. The system's resolver has few threads, so a slow name must not take another one at every run. */
  private lookups = new Map<string, Promise<readonly LookupAddress[]>>();
  /** What stands for loopback addresses. Undefined: they mean this machine. */
  private localhost: LookupAddress | undefined;

  constructor(rules: TargetRules, system: HostResolution = SYSTEM) {
    this.rules = rules;
    this.system = system;
  }

  /** For the checks of another machine: whatever leads to loopback, by a name or a redirect too, leads to its address. */
  onBehalfOf(address: string): GuardedDialer {
    const dialer = new GuardedDialer(this.rules, this.system);
    dialer.lookups = this.lookups;
    dialer.localhost = { address, family: isIP(address) };
    return dialer;
  }

  /** The addresses of a host that checks may connect to. Rejects if there are none. */
  async resolve(host: string, signal: AbortSignal): Promise<readonly LookupAddress[]> {
    const family = isIP(host);
    const found = family === 0 ? await unlessAborted(this.lookUp(host), signal) : [{ address: host, family }];
    const all = [...new Set(found.map((one) => (isLoopback(one.address) ? (this.localhost ?? one) : one)))];
    const allowed = all.filter(({ address }) => this.rules.refusal(address) === undefined);
    if (allowed.length > 0) return allowed;
    throw new Error(all[0] === undefined ? `${host} has no address` : this.rules.refusal(all[0].address));
  }

  private lookUp(host: string): Promise<readonly LookupAddress[]> {
    const lookup =
      this.lookups.get(host) ?? this.system.addressesOf(host).finally(() => this.lookups.delete(host));
    this.lookups.set(host, lookup);
    return lookup;
  }

  /** Resolves to a connected socket, after the TLS handshake if there is one. */
  async open(place: Place, signal: AbortSignal, secure?: SecureOptions): Promise<Socket> {
    const addresses = await this.resolve(place.host, signal);
    const socket = await (addresses.length === 1
      ? socketReady(this.system.connect({ host: addresses[0]!.address, port: place.port }), 'connect', signal)
      : connectToHost(place, signal, { ...this.system, addressesOf: () => Promise.resolve(addresses) }));
    if (secure?.tls === undefined) return socket;
    const { serverName, isUnverified } = secure.tls;
    const name = serverName || place.host;
    const secured = connectTls({
      socket,
      ...(isIP(name) === 0 ? { servername: name } : {}),
      host: name,
      rejectUnauthorized: !isUnverified,
      ALPNProtocols: [...secure.protocols],
    });
    return await socketReady(secured, 'secureConnect', signal);
  }
}
