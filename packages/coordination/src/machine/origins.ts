/**
 * Remembers which proposals were applied, so that a retried one is applied at most once (S2). Only the latest
 * incarnation of a member counts, because earlier ones no longer wait for answers. Within it, everything below the
 * oldest pending proposal is forgotten, so the table is as small as the number of proposals in flight.
 */
import { ByteReader, ByteWriter, MalformedBytes, readHexId, writeHexId } from '@synod/consensus';
import { type Backend, TABLE } from '../backend/backend.ts';
import type { ProposalOrigin } from './machine-api.ts';

/** First byte of every value in the table. */
const ROW_VERSION = 1;

interface Incarnation {
  incarnation: number;
  /** Every lower sequence counts as applied. Monotonic within an incarnation. */
  floor: number;
  /** The sequences from the floor to below this one are applied, and this one is not. Most arrive in order. */
  next: number;
  /** Applied sequences above `next`. */
  readonly applied: Set<number>;
  /** Whether it changed since the last `store`. */
  isDirty: boolean;
}

export class Origins {
  private readonly backend: Pick<Backend, 'scan' | 'put' | 'remove'>;
  /** The latest incarnation of each member. */
  private readonly incarnations = new Map<string, Incarnation>();

  constructor(backend: Pick<Backend, 'scan' | 'put' | 'remove'>) {
    this.backend = backend;
  }

  /**
   * Records a proposal. @returns false if it must not be applied: it was applied before, or its member has restarted
   * since
   */
  admit(origin: ProposalOrigin): boolean {
    let latest = this.incarnations.get(origin.member);
    if (latest === undefined || origin.incarnation > latest.incarnation) {
      latest = { incarnation: origin.incarnation, floor: 1, next: 1, applied: new Set(), isDirty: true };
      this.incarnations.set(origin.member, latest);
    }
    if (origin.incarnation < latest.incarnation) return false;
    if (origin.sequence < latest.next || latest.applied.has(origin.sequence)) return false;
    if (origin.sequence === latest.next) latest.next++;
    else latest.applied.add(origin.sequence);
    // A proposal is never below its own floor, whatever the envelope says.
    raiseFloor(latest, Math.min(origin.oldestPending, origin.sequence));
    latest.isDirty = true;
    return true;
  }

  /** Only for an observer whose life has ended, since the roster refuses its proposals from then on. */
  forget(member: string): void {
    if (this.incarnations.delete(member)) this.backend.remove(TABLE.origins, originRowKey(member));
  }

  /** The incarnation that a member's last applied proposal came from. */
  latestIncarnation(member: string): number | undefined {
    return this.incarnations.get(member)?.incarnation;
  }

  /** Writes the changes to the backend. Called before a commit, an image and a state hash. */
  store(): void {
    for (const [member, latest] of this.incarnations) {
      if (!latest.isDirty) continue;
      latest.isDirty = false;
      this.backend.put(TABLE.origins, originRowKey(member), encodeIncarnation(latest));
    }
  }

  /** @throws MalformedBytes if this version did not write a row */
  load(): void {
    this.incarnations.clear();
    for (const { key, value } of this.backend.scan(TABLE.origins, {}))
      this.incarnations.set(readHexId(new ByteReader(key)), decodeIncarnation(value));
  }
}

function raiseFloor(latest: Incarnation, floor: number): void {
  const { applied } = latest;
  latest.floor = Math.max(latest.floor, floor);
  if (floor - latest.next > applied.size) {
    for (const sequence of applied) if (sequence < floor) applied.delete(sequence);
    latest.next = floor;
  }
  while (applied.delete(latest.next) || latest.next < floor) latest.next++;
}

function originRowKey(member: string): Uint8Array {
  const writer = new ByteWriter(8);
  writeHexId(writer, member);
  return writer.finish();
}

function encodeIncarnation(latest: Incarnation): Uint8Array {
  const writer = new ByteWriter(16 + latest.applied.size * 4);
  writer.u8(ROW_VERSION);
  writer.varint(latest.incarnation);
  writer.varint(latest.floor);
  writer.varint(latest.next - latest.floor + latest.applied.size);
  for (let offset = 0; offset < latest.next - latest.floor; offset++) writer.varint(offset);
  // Sorted, so that equal states have equal bytes (S1).
  for (const sequence of [...latest.applied].sort((a, b) => a - b)) writer.varint(sequence - latest.floor);
  return writer.finish();
}

function decodeIncarnation(bytes: Uint8Array): Incarnation {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== ROW_VERSION) throw new MalformedBytes(`an origin's row of version ${version}`);
  const incarnation = reader.varint();
  const floor = reader.varint();
  const applied = new Set<number>();
  for (let count = reader.varint(); count > 0; count--) applied.add(floor + reader.varint());
  reader.end();
  let next = floor;
  while (applied.delete(next)) next++;
  return { incarnation, floor, next, applied, isDirty: false };
}
