/**
 * Detects a data directory that is an old copy. Its files agree with each other, so only peers can tell. Members report
 * to each other how far they have applied, and each repeats what it remembers of the other. A starting member ignores a
 * peer's consensus messages until it has checked itself against that peer's memory.
 *
 *     wants an answer u8 · the sender's applied index · the receiver's · the receiver's life, or 0 (varints)
 */
import {
  ByteReader,
  ByteWriter,
  type GroupNumber,
  groupNumber,
  MalformedBytes,
  type MemberId,
  type Replica,
} from '@synod/consensus';
import { type CoordinationMachine, REPAIR_VERSION } from '@synod/coordination';

/** Reports travel under a number that no group gets. */
export const REPORTS_GROUP: GroupNumber = groupNumber(0xffff);

export interface OldCopyCheckParts {
  readonly machine: Pick<CoordinationMachine, 'appliedIndex' | 'clusterVersion' | 'latestIncarnation'>;
  readonly replica: Pick<Replica, 'status'>;
  /** Until a leader was known, no proposal of this life can be in any log. */
  readonly hasKnownLeader: () => boolean;
  readonly connectedPeers: () => readonly MemberId[];
  readonly send: (to: MemberId, bytes: Uint8Array) => void;
  readonly found: (evidence: string) => void;
}

export class OldCopyCheck {
  private readonly parts: OldCopyCheckParts;
  /** The highest applied index that each checked peer has reported to this life. Never falls. */
  private readonly appliedAt = new Map<MemberId, number>();
  private readonly waitsForPeers: boolean;
  private reportedIndex = 0;

  constructor(parts: OldCopyCheckParts) {
    this.parts = parts;
    this.waitsForPeers = this.isUnderstood;
  }

  mayListenTo(peer: MemberId): boolean {
    return !this.waitsForPeers || this.appliedAt.has(peer);
  }

  connected(peer: MemberId): void {
    if (this.isUnderstood) this.report(peer);
  }

  tick(): void {
    if (!this.isUnderstood) return;
    const { appliedIndex } = this.parts.machine;
    for (const peer of this.parts.connectedPeers())
      if (appliedIndex !== this.reportedIndex || !this.appliedAt.has(peer)) this.report(peer);
    this.reportedIndex = appliedIndex;
  }

  /** Reports may be lost, late or repeated: what they say stays true. */
  receive(from: MemberId, bytes: Uint8Array): void {
    const report = decodeReport(bytes);
    if (report === undefined) return;
    const { replica, found } = this.parts;
    const { lastIndex, life } = replica.status();
    if (report.yourIndex > lastIndex)
      found(`member ${from} saw it apply entry ${report.yourIndex}, but its log ends at ${lastIndex}`);
    else if (report.yourLife >= life && !this.parts.hasKnownLeader())
      found(`member ${from} knows a start that its journal does not have`);
    else {
      this.appliedAt.set(from, Math.max(report.myIndex, this.appliedAt.get(from) ?? 0));
      if (report.wantsAnswer) this.report(from);
    }
  }

  private get isUnderstood(): boolean {
    return this.parts.machine.clusterVersion >= REPAIR_VERSION;
  }

  private report(to: MemberId): void {
    const { machine, send } = this.parts;
    const writer = new ByteWriter(32);
    writer.u8(this.appliedAt.has(to) ? 0 : 1);
    writer.varint(machine.appliedIndex);
    writer.varint(this.appliedAt.get(to) ?? 0);
    writer.varint(machine.latestIncarnation(to) ?? 0);
    send(to, writer.finish());
  }
}

function decodeReport(bytes: Uint8Array) {
  const reader = new ByteReader(bytes);
  try {
    return {
      wantsAnswer: reader.u8() === 1,
      myIndex: reader.varint(),
      yourIndex: reader.varint(),
      yourLife: reader.varint(),
    };
  } catch (error) {
    if (error instanceof MalformedBytes) return undefined;
    throw error;
  }
}
