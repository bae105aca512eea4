/** Divides a container's memory between the member and the other processes in it: PostgreSQL, a backup, and commands. */
import { bytesText } from '@synod/dashboard/text/quantities.ts';
import type { ContainerMemory } from '../host/container-memory.ts';
import { type HealthFinding, warning } from '../host/health.ts';

/** The others count with the least that they have used in this time. So one query or a short backup stops no writes. */
const LASTING_MS = 30_000;
/** The member's limit has a margin of its own. So it falls only when the others take more than a tenth of the container. */
const ROOM_SHARE = 0.9;
/** The others cannot take this share from the member. Otherwise one PostgreSQL could stop the writes of a cluster that stores little. */
const KEPT_SHARE = 0.5;
/** Of the container, for all its processes. */
const WARNING_SHARE = 0.85;

const REMEDY =
  'Give the container more memory, or let the database use less: see "In a container" in docs/operate/load.md.';

interface Sample {
  readonly atMs: number;
  readonly allBytes: number;
  readonly othersBytes: number;
}

export class ContainerBudget {
  private readonly container: ContainerMemory;
  /** Oldest first. Before the first sample, the others count as using nothing. */
  private samples: Sample[] = [];

  constructor(container: ContainerMemory) {
    this.container = container;
  }

  /** What the other processes have lately used all the time. */
  get othersBytes(): number {
    return this.least('othersBytes');
  }

  /** What the others leave to the member. */
  get roomBytes(): number {
    const { limitBytes } = this.container;
    return Math.max(KEPT_SHARE * limitBytes, Math.floor((limitBytes - this.othersBytes) / ROOM_SHARE));
  }

  /** @param memberBytes the private memory of the member and its workers */
  sample(atMs: number, memberBytes: number): void {
    const last = this.samples.at(-1);
    // The member samples at every heartbeat when its memory is scarce.
    if (last !== undefined && atMs - last.atMs < LASTING_MS / 30) return;
    const allBytes = this.container.usedBytes() ?? memberBytes;
    const othersBytes = last === undefined ? 0 : Math.max(0, allBytes - memberBytes);
    const recent = this.samples.filter((earlier) => earlier.atMs > atMs - LASTING_MS);
    this.samples = [...recent, { atMs, allBytes, othersBytes }];
  }

  findings(): HealthFinding[] {
    const { limitBytes } = this.container;
    const allBytes = this.least('allBytes');
    // If the others use little, the member's own findings have the right remedy.
    if (allBytes < WARNING_SHARE * limitBytes || this.roomBytes >= limitBytes) return [];
    const figures = `${bytesText(allBytes)} of ${bytesText(limitBytes)} are used, ${bytesText(this.othersBytes)} of them by the database, backups and commands`;
    return [
      warning(`The container's memory is nearly full, and the system may kill it: ${figures}.`, REMEDY),
    ];
  }

  private least(field: 'allBytes' | 'othersBytes'): number {
    return this.samples.length === 0 ? 0 : Math.min(...this.samples.map((sample) => sample[field]));
  }
}
