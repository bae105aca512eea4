/** Connects the floor of free disk to a member's directories, links, health and metrics. */
import { type GroupNumber, groupNumber } from '@synod/consensus';
import type { CoordinationMachine } from '@synod/coordination';
import { placementsModule } from '@synod/coordination/groups/placements-module.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { PeerTransport } from '@synod/runtime/transport/peer-transport.ts';
import type { DiskFigures } from '../base/disk/disk-api.ts';
import { DISK_REMEDY, DiskFloor, describeFigures } from '../base/disk/disk-floor.ts';
import { NEAR_FACTOR } from '../base/disk/limits.ts';
import { failure, type HealthFinding, warning } from '../host/health.ts';
import type { MemberConfig } from '../host/member-config.ts';
import type { MemberTuning } from './running-member.ts';

/** Figures of disks travel under a number that no group gets. An older release drops them. */
export const DISK_GROUP: GroupNumber = groupNumber(0xfffe);

interface MemberDiskParts {
  readonly config: MemberConfig;
  readonly tuning: MemberTuning;
  readonly log: Log;
  readonly machine: CoordinationMachine;
  readonly transport: PeerTransport;
  readonly metrics: { readonly families: MetricFamilies };
}

export function openDiskFloor({
  config,
  tuning,
  log,
  machine,
  transport,
  metrics,
}: MemberDiskParts): DiskFloor {
  const { name, dataDirectory, journalDirectory } = config;
  const disk = new DiskFloor({
    name,
    log,
    directories: journalDirectory === undefined ? [dataDirectory] : [dataDirectory, journalDirectory],
    floorBytes: config.diskFloorBytes,
    space: tuning.diskSpace,
    holds: (member, group) => machine.state(placementsModule).holds(member, group),
    isObserver: config.observe !== undefined,
    tellObservers(message) {
      for (const guest of transport.guests) transport.send(guest, 'call', message, DISK_GROUP);
    },
    tell(message) {
      for (const peer of transport.connectedPeers) transport.send(peer, 'call', message, DISK_GROUP);
    },
  });
  addDiskMetrics(metrics.families, () => disk.ownFigures);
  return disk;
}

export function diskFindings(disks: readonly DiskFigures[]): HealthFinding[] {
  return disks.flatMap((disk) => {
    if (disk.freeBytes < disk.floorBytes)
      return failure(
        `The disk is too full, so bulk writes are refused: ${describeFigures(disk)}.`,
        DISK_REMEDY,
      );
    if (disk.freeBytes >= NEAR_FACTOR * disk.floorBytes) return [];
    return warning(
      `The disk is nearly full: ${describeFigures(disk)}.`,
      'Delete data or enlarge the disk, before bulk writes are refused.',
    );
  });
}

function addDiskMetrics(metrics: MetricFamilies, disks: () => readonly DiskFigures[]): void {
  metrics.gauges('synod_disk_free_bytes', 'Free space on each file system that the member writes to.', () =>
    disks().map(({ directory, freeBytes }) => [{ directory }, freeBytes]),
  );
  metrics.gauges('synod_disk_floor_bytes', 'The free space below which bulk writes are refused.', () =>
    disks().map(({ directory, floorBytes }) => [{ directory }, floorBytes]),
  );
}
