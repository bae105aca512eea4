/**
 * Keys for streamed ranges, and random requests for them from a seed. The keys are in groups, each with its own prefix. etcd adapts
 * the number of records per message when a message is smaller than half or larger than twice its target size. The first messages of
 * many groups have sizes around these two limits, one byte apart.
 */
import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import { SeededRandom } from '../../../../harness/seeded-random.ts';

/** `--max-request-bytes` of both clusters, which is etcd's target size of a message. Small, so that little data needs many messages. */
export const TARGET_BYTES = 65_536;
/** Number of records that etcd puts into the first message. */
const FIRST_RECORDS = 10;
/** Size of a record without its value: key, revisions, version and the tags and lengths of all fields. */
const RECORD_BYTES = 25;
/** Number of groups around each limit. Their sizes increase by one byte. */
const STEPS = 50;

export type KeyAndLength = readonly [key: string, valueLength: number];

const numbered = (at: number): string => String(at).padStart(3, '0');

/** Keys whose first ten records take this number of bytes, followed by small ones. */
function groupOfSize(prefix: string, bytes: number): KeyAndLength[] {
  const length = Math.floor(bytes / FIRST_RECORDS) - RECORD_BYTES;
  const last = bytes - (FIRST_RECORDS - 1) * (length + RECORD_BYTES) - RECORD_BYTES;
  return Array.from({ length: 3 * FIRST_RECORDS + 5 }, (_, at) => {
    if (at < FIRST_RECORDS - 1) return [`${prefix}${numbered(at)}`, length];
    return [`${prefix}${numbered(at)}`, at === FIRST_RECORDS - 1 ? last : 3];
  });
}

const STEPPED = Array.from({ length: STEPS }, (_, step) => step);
const small = Array.from({ length: 900 }, (_, at): KeyAndLength => [`s/${numbered(at)}`, at % 20]);
const growing = Array.from({ length: 300 }, (_, at): KeyAndLength => [`v/${numbered(at)}`, at * 10]);
const large = Array.from({ length: 24 }, (_, at): KeyAndLength => [`x/${numbered(at)}`, 30_000]);

export const GROUPS: readonly (readonly [prefix: string, keys: readonly KeyAndLength[]])[] = [
  ...STEPPED.map(
    (step) => [`h${step}/`, groupOfSize(`h${step}/`, TARGET_BYTES / 2 - STEPS / 2 + step)] as const,
  ),
  ...STEPPED.map(
    (step) => [`d${step}/`, groupOfSize(`d${step}/`, 2 * TARGET_BYTES - STEPS / 2 + step)] as const,
  ),
  ['s/', small],
  ['v/', growing],
  ['x/', large],
];
const KEYS = GROUPS.flatMap(([, keys]) => keys.map(([key]) => key));

const LIMITS = [
  1n,
  2n,
  9n,
  10n,
  11n,
  12n,
  29n,
  30n,
  31n,
  34n,
  35n,
  36n,
  69n,
  70n,
  71n,
  300n,
  899n,
  900n,
  5_000n,
];
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const endOf = (prefix: string): string =>
  prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);

export interface Revisions {
  readonly compacted: number;
  readonly present: number;
}

export class RandomRangeStreams {
  private readonly random: SeededRandom;
  private readonly revisions: Revisions;

  constructor(seed: number, revisions: Revisions) {
    this.random = new SeededRandom(seed);
    this.revisions = revisions;
  }

  next(): TableMessage {
    const { random } = this;
    const request: Record<string, bigint | boolean | Buffer> = { ...this.span() };
    if (random.chance(0.5)) request['limit'] = random.pick(LIMITS);
    if (random.chance(0.02)) request['limit'] = -1n;
    if (random.chance(0.2)) request['revision'] = BigInt(this.revision());
    if (random.chance(0.2)) request['keys_only'] = true;
    if (random.chance(0.1)) request['count_only'] = true;
    if (random.chance(0.3)) request['serializable'] = true;
    if (random.chance(0.1)) Object.assign(request, this.refused());
    return request;
  }

  private span(): { readonly key: Buffer; readonly range_end?: Buffer } {
    const { random } = this;
    const [prefix] = random.pick(GROUPS);
    if (random.chance(0.05)) return { key: bytes(random.pick(['', 'nothing', 's/0000'])) };
    if (random.chance(0.05)) return { key: bytes(random.pick(KEYS)) };
    if (random.chance(0.03)) return { key: bytes('nothing'), range_end: bytes('nothing more') };
    if (random.chance(0.03)) return { key: bytes('s'), range_end: bytes('a') };
    if (random.chance(0.1)) return { key: bytes(random.pick(KEYS)), range_end: bytes('\0') };
    if (random.chance(0.2)) return { key: bytes(random.pick(KEYS)), range_end: bytes(random.pick(KEYS)) };
    return { key: bytes(prefix), range_end: bytes(endOf(prefix)) };
  }

  private revision(): number {
    const { compacted, present } = this.revisions;
    if (this.random.chance(0.2))
      return this.random.pick([-1, 1, compacted - 1, compacted, present, present + 1]);
    return compacted + this.random.below(present - compacted);
  }

  /** Sort orders and bounds, most of which streams do not support. */
  private refused(): TableMessage {
    return this.random.pick<TableMessage>([
      { sort_order: 1n },
      { sort_order: 2n },
      { sort_order: 9n },
      { sort_target: 9n },
      { sort_target: 2n, sort_order: 1n },
      { sort_order: 2n, min_mod_revision: 3n },
      { min_mod_revision: 3n },
      { max_mod_revision: 3n },
      { min_create_revision: -1n },
      { max_create_revision: -1n },
    ]);
  }
}
