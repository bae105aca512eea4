/** What this member knows of all disks: their part in the state, whether they answer, and how much room they have. */
import type { BlobLayout, DiskFacts } from '../model/blob-upkeep.ts';
import { ignoreRefusal } from '../model/file-refusal.ts';
import type { KeeperPorts } from './keeper-ports.ts';

export interface DiskView extends DiskFacts {
  /** As it last answered. */
  readonly zone?: string | undefined;
  readonly isReachable: boolean;
  /** It has been unreachable for so long that its blobs get other copies. */
  readonly isAway: boolean;
  /** Its copies count, but it gets and keeps only those that the other disks cannot take. */
  readonly isDrained?: boolean;
  /** Its member is a spare. Each blob also gets a copy on a disk that is not (H10). */
  readonly isSpare?: boolean;
  readonly freeBytes: number;
  readonly heldBytes: number;
  readonly heldBlobs: number;
}

export interface StoreView extends BlobLayout {
  /** Without those that are gone. */
  readonly disks: readonly DiskView[];
}

interface Contact {
  /** No probe has ended yet. */
  isNew: boolean;
  zone?: string | undefined;
  freeBytes: number;
  /** When the probe that has no answer yet was sent. */
  askedMs: number | undefined;
  /** Undefined: the last probe was answered. */
  failingSinceMs: number | undefined;
}

export class DiskWatch {
  private readonly ports: KeeperPorts;
  private readonly contacts = new Map<number, Contact>();
  private drained: readonly string[] = [];
  private spares: readonly string[] = [];
  private layout: BlobLayout = { disks: [], placements: [], voters: 0, receiptsNeeded: 0, copiesWanted: 0 };

  constructor(ports: KeeperPorts) {
    this.ports = ports;
  }

  get view(): StoreView {
    const disks = this.layout.disks.filter(({ status }) => status !== 'gone');
    return { ...this.layout, disks: disks.map((disk) => this.viewOf(disk)) };
  }

  /** Whether a disk seems unreachable only because its first probe has not had its time. */
  get hasUnprobed(): boolean {
    return this.layout.disks.some(({ number, status }) => {
      const contact = this.contactOf(number);
      return status === 'in' && contact.isNew && !this.isSilent(contact);
    });
  }

  async refresh(): Promise<StoreView> {
    this.layout = await this.ports.state.peek('layout', {});
    return this.view;
  }

  /** Resolves when all disks have answered, or count as silent. */
  async probeAll(): Promise<StoreView> {
    if (this.ports.drained !== undefined) this.drained = await this.ports.drained();
    if (this.ports.spares !== undefined) this.spares = await this.ports.spares();
    const { disks } = await this.refresh();
    await Promise.race([
      Promise.all(disks.map((disk) => this.probe(disk))),
      this.ports.sleep(this.ports.tuning.silentMs),
    ]);
    return this.view;
  }

  private async probe({ number, member }: DiskFacts): Promise<void> {
    const { ports } = this;
    const contact = this.contactOf(number);
    if (this.isSilent(contact)) return;
    contact.askedMs ??= ports.nowMs();
    const answer = await ports.call(member, { kind: 'probe' }).catch(ignoreRefusal);
    contact.askedMs = undefined;
    contact.isNew = false;
    if (answer?.disk === number) {
      contact.freeBytes = answer.freeBytes;
      contact.zone = answer.zone;
      contact.failingSinceMs = undefined;
    } else contact.failingSinceMs ??= ports.nowMs();
  }

  private isSilent({ askedMs }: Contact): boolean {
    // A little early, because a timer may fire just before its time.
    return askedMs !== undefined && this.ports.nowMs() - askedMs >= 0.9 * this.ports.tuning.silentMs;
  }

  private contactOf(disk: number): Contact {
    const contact: Contact = this.contacts.get(disk) ?? {
      isNew: true,
      freeBytes: 0,
      askedMs: undefined,
      failingSinceMs: this.ports.nowMs(),
    };
    this.contacts.set(disk, contact);
    return contact;
  }

  private viewOf({ number, member, status, life, floor }: DiskFacts): DiskView {
    const contact = this.contactOf(number);
    const { failingSinceMs, freeBytes, zone } = contact;
    const held = this.layout.placements.filter(({ have }) => have.includes(number));
    return {
      number,
      member,
      status,
      life,
      floor,
      zone,
      freeBytes,
      isReachable: failingSinceMs === undefined && !this.isSilent(contact),
      isAway: failingSinceMs !== undefined && this.ports.nowMs() - failingSinceMs >= this.ports.tuning.awayMs,
      isDrained: this.drained.includes(member),
      isSpare: this.spares.includes(member),
      heldBytes: held.reduce((sum, { bytes }) => sum + bytes, 0),
      heldBlobs: held.reduce((sum, { blobs }) => sum + blobs, 0),
    };
  }
}
