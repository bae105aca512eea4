/** All faults, by track. A track runs one fault at a time, and the tracks run side by side. */
import { CLOCK_FAULTS } from './clocks.ts';
import { DISK_FAULTS } from './disks.ts';
import type { Fault } from './fault.ts';
import { FILE_FAULTS } from './files.ts';
import { FRAME_FAULTS } from './frames.ts';
import { MAINTENANCE_FAULTS } from './maintenance.ts';
import { MEMBERSHIP_FAULTS } from './membership.ts';
import { PACKET_FAULTS } from './packets.ts';
import { OBSERVER_FAULTS, PROCESS_FAULTS } from './processes.ts';

export const TRACKS = {
  network: [...FRAME_FAULTS, ...PACKET_FAULTS],
  members: [...PROCESS_FAULTS, ...CLOCK_FAULTS, ...DISK_FAULTS, ...FILE_FAULTS, ...MEMBERSHIP_FAULTS],
  maintenance: MAINTENANCE_FAULTS,
  observers: OBSERVER_FAULTS,
} as const;

export type Track = keyof typeof TRACKS;

export const FAULTS: readonly Fault[] = Object.values(TRACKS).flat();

/** Reads the value of `--faults`. */
export function faultsNamed(list: string): readonly Fault[] {
  if (list === 'swarm') return FAULTS;
  if (list === 'none') return [];
  return list.split(',').map((name) => {
    const fault = FAULTS.find((other) => other.name === name);
    if (fault === undefined) throw new Error(`There is no fault "${name}". --help lists them.`);
    return fault;
  });
}
