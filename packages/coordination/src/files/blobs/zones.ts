/** Keeps the copies of a blob in two zones (W7). A disk tells its zone with every answer, so that of a reachable one is known. */

export interface ZonedDisk {
  readonly number: number;
  readonly zone?: string | undefined;
}

/** A disk whose zone is not given or not known counts as a zone of its own. */
export function zoneCount(disks: readonly ZonedDisk[]): number {
  return new Set(disks.map(({ number, zone }) => zone ?? number)).size;
}

/** The first of the candidates that would add a second zone to these disks. Undefined: none would, or they have two. */
export function inSecondZone<Disk extends ZonedDisk>(
  disks: readonly ZonedDisk[],
  candidates: readonly Disk[],
): Disk | undefined {
  return zoneCount(disks) === 1 ? candidates.find((disk) => zoneCount([...disks, disk]) > 1) : undefined;
}
