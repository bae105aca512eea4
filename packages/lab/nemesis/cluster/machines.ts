/**
 * The places where members run. With namespaces, each has its own network stack on a bridge without a route out, and one has a
 * small disk. Without them, all share the loopback interface.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { type Addresses, SERVED } from '../../harness/everything-on.ts';
import { connectToHub, createHub, HUB } from '../../harness/namespaces.ts';
import type { MemberAddresses } from '../workload/workload.ts';
import type { Ability } from './abilities.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface Machine {
  readonly name: string;
  readonly addresses: MemberAddresses;
  /** The member listens at `peer` and advertises `proxy`. */
  readonly peer: Address;
  readonly proxy: Address;
  /** The directory that contains the data directory. */
  readonly disk: string;
  readonly hasSmallDisk: boolean;
  /** Words that run a command on this machine. */
  readonly commandPrefix: readonly string[];
}

const NAMES = ['m1', 'm2', 'm3', 'm4', 'm5'];
const SMALL_DISK_NAME = 'm3';
export const SMALL_DISK_BYTES = 2 ** 31;

const reservedPorts = new Set<number>();

/** Ports for one run. Many stay unused for a while, so a second run on the loopback interface could find them free too. */
export async function reservePorts(): Promise<number[]> {
  const ports = await freePorts((SERVED.length + 2) * NAMES.length);
  if (ports.some((port) => reservedPorts.has(port))) return reservePorts();
  for (const port of ports) reservedPorts.add(port);
  return ports;
}

export function createMachines(directory: string, abilities: readonly Ability[], ports: number[]): Machine[] {
  const isIsolated = abilities.includes('namespaces');
  if (isIsolated) createHub();
  return NAMES.map((name, at) => {
    const host = isIsolated ? `10.77.0.${at + 1}` : '127.0.0.1';
    if (isIsolated) connectToHub(name, host);
    const disk = join(directory, name);
    mkdirSync(disk);
    const hasSmallDisk = isIsolated && name === SMALL_DISK_NAME;
    if (hasSmallDisk) execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${SMALL_DISK_BYTES}`, 'tmpfs', disk]);
    const served = Object.fromEntries(SERVED.map((one) => [one, `${host}:${ports.pop()}`])) as Addresses;
    return {
      name,
      addresses: { name, ...served },
      peer: { host, port: ports.pop()! },
      proxy: { host: isIsolated ? HUB : host, port: ports.pop()! },
      disk,
      hasSmallDisk,
      commandPrefix: isIsolated ? ['ip', 'netns', 'exec', name] : [],
    };
  });
}

/** A small disk disappears with the run's namespaces, so its files need a copy. */
export function saveSmallDisks(machines: readonly Machine[]): void {
  for (const { disk, hasSmallDisk } of machines)
    if (hasSmallDisk) spawnSync('cp', ['-a', disk, `${disk}-saved`]);
}
