/** What the library keeps beside the application's state: the members, their versions, the time, and what recognizes repetitions. */
import { TABLE, type Table } from '@synod/coordination/backend/backend.ts';
import { MemoryBackend } from '@synod/coordination/backend/memory-backend.ts';
import { Origins } from '@synod/coordination/machine/origins.ts';
import type { MemberCommand, MemberFailure } from '@synod/coordination/members/member-commands.ts';
import { MemberDirectory } from '@synod/coordination/members/member-directory.ts';
import type { MemberFacts } from '@synod/coordination/state/values.ts';
import { asBuffer } from '../values/encoding.ts';
import { type ComparisonRecord, MemberComparison } from './comparison.ts';
import { type PackedOutcome, RememberedIds } from './remembered-ids.ts';

/** Rows of a table, in base64. */
type SavedRows = readonly (readonly [key: string, value: string])[];

/** The JSON states of earlier releases lack the optional fields. */
export interface SavedRecord {
  readonly origins: SavedRows;
  /** As far as they differ from the founders. */
  readonly members?: SavedRows;
  readonly isPastJson?: boolean;
  readonly agreedVersion?: number;
  readonly usesCodec?: boolean;
  readonly features?: readonly string[];
  readonly hasJsonValues?: boolean;
  readonly time?: number;
  readonly ids?: Map<string, PackedOutcome>;
  readonly comparison?: ComparisonRecord | undefined;
}

const ANNOUNCEMENT = 'machine-version:';
const HAS_CODEC = 'command-codec';
/** Every member announces it, from release 0.12 on. */
const KNOWS_GRAPHS = 'knows-graphs';
const FEATURE = 'feature:';
export const EXACT_VALUES = 'exact-values';
/** Precedes the name of a class in a feature. */
export const CLASS = 'class:';
/** Precedes the words for what a member runs, if it announces less. */
const RUNS = 'runs:';

export interface Abilities {
  /** The `machineVersion`, or 0 where `announcedVersion` is undefined. */
  readonly version: number;
  readonly hasCodec: boolean;
  /** EXACT_VALUES and classes, sorted. */
  readonly features: readonly string[];
}

/** A member publishes its version in the place of client URLs, which earlier releases store and ignore. */
export function announcementOf(runs: Abilities, announces = runs): string[] {
  const [words, own] = [announces, runs].map(({ version, hasCodec, features }) => [
    ...(version > 0 ? [`${ANNOUNCEMENT}${version}`] : []),
    ...(hasCodec ? [HAS_CODEC] : []),
    ...features.map((feature) => FEATURE + feature),
  ]) as [string[], string[]];
  return [...words, ...(words.join() === own.join() ? [] : own.map((word) => RUNS + word)), KNOWS_GRAPHS];
}

export function announcedBy(member: MemberFacts): Abilities {
  const { clientUrls } = member;
  return {
    version: announcedVersion(member) ?? 0,
    hasCodec: clientUrls.includes(HAS_CODEC),
    features: after(FEATURE, clientUrls),
  };
}

export function runBy(member: MemberFacts): Abilities {
  const clientUrls = after(RUNS, member.clientUrls);
  return announcedBy(clientUrls.length === 0 ? member : { ...member, clientUrls });
}

export function after(prefix: string, words: readonly string[]): string[] {
  return words.filter((word) => word.startsWith(prefix)).map((word) => word.slice(prefix.length));
}

export function commonFeatures(all: readonly Abilities[]): string[] {
  return (all[0]?.features ?? []).filter((feature) =>
    all.every(({ features }) => features.includes(feature)),
  );
}

/** Undefined: the member has never started, runs a release that knows only JSON, or keeps the way back to one. */
export function announcedVersion({ clientUrls }: MemberFacts): number | undefined {
  const announcement = clientUrls.find((url) => url.startsWith(ANNOUNCEMENT));
  return announcement === undefined ? undefined : Number(announcement.slice(ANNOUNCEMENT.length));
}

export class ClusterRecord {
  private readonly rows = new MemoryBackend();
  readonly origins = new Origins(this.rows);
  readonly directory: MemberDirectory;
  ids = new RememberedIds();
  comparison = new MemberComparison();
  /** The cluster has left the releases that know only JSON. Only rises. */
  isPastJson = false;
  /** The machine's version that all members have reached. Only rises. */
  agreedVersion = 1;
  /** The log has a command of a `commandCodec`. Only rises. */
  usesCodec = false;
  /** What all members that had started have announced at some time. Only grows. */
  features: readonly string[] = [];
  /** The names of the classes among them. It is replaced when it grows. */
  usedClasses: readonly string[] = [];
  /** The cluster comes from a release that stored JSON, and its programs have not asked for exact values. */
  hasJsonValues = false;
  /** The time of the last command. Only rises. */
  time = 0;

  /** @param founders the same list on every member, even on a member that joined later */
  constructor(founders: readonly MemberFacts[]) {
    this.directory = new MemberDirectory({
      backend: this.rows,
      founders,
      changed: () => undefined,
      // Only members propose changes here, and there are no alarms.
      rights: { refusalOfRoot: () => undefined },
      alarms: { forget: () => undefined },
    });
    this.directory.load();
  }

  /** The members that apply the log, or will. A member that was added and never started holds nobody back. */
  get members(): MemberFacts[] {
    return [...this.directory.list(), ...this.directory.leaving()].filter(({ name }) => name !== '');
  }

  /** The members whose release knows only JSON. While there are any, commands and states are written as JSON. */
  get jsonMembers(): MemberFacts[] {
    if (this.isPastJson) return [];
    return this.members.filter(
      (member) =>
        announcedVersion(member) === undefined && this.origins.latestIncarnation(member.id) !== undefined,
    );
  }

  changeMembers(command: MemberCommand): MemberFailure | undefined {
    const failure = this.directory.change(command);
    const [lowest = 0] = this.members.map((member) => announcedVersion(member) ?? 0).sort((a, b) => a - b);
    if (lowest > 0) this.leaveJson();
    this.agreedVersion = Math.max(this.agreedVersion, lowest);
    const gained = commonFeatures(this.started.map(announcedBy)).filter(
      (one) => !this.features.includes(one),
    );
    if (gained.length > 0) this.use([...this.features, ...gained].sort());
    this.hasJsonValues &&= !this.features.includes(EXACT_VALUES);
    return failure;
  }

  private use(features: readonly string[]): void {
    this.features = features;
    this.usedClasses = after(CLASS, features);
  }

  /** Releases 0.9.1 to 0.11 change to exact values by themselves. */
  leaveJson(): void {
    if (!this.isPastJson && this.hasOlderRelease) this.hasJsonValues = false;
    this.isPastJson = true;
  }

  /** Whether a member has last started with a release up to 0.11. */
  get hasOlderRelease(): boolean {
    return this.started.some(({ clientUrls }) => !clientUrls.includes(KNOWS_GRAPHS));
  }

  private get started(): MemberFacts[] {
    return [...this.members.filter(({ clientUrls }) => clientUrls.length > 0), ...this.jsonMembers];
  }

  /** The members that the first command of a codec waits for. A member that drops its codec later holds nobody back. */
  get withoutCodec(): MemberFacts[] {
    if (this.usesCodec) return [];
    return this.members.filter(({ clientUrls }) => clientUrls.length > 0 && !clientUrls.includes(HAS_CODEC));
  }

  /** The result is no copy. */
  save(): Required<SavedRecord> {
    this.origins.store();
    // Otherwise the backend would remember every write since the start.
    this.rows.commit(() => undefined);
    const rowsOf = (table: Table): SavedRows =>
      [...this.rows.scan(table, {})].map(({ key, value }) => [base64(key), base64(value)]);
    return {
      origins: rowsOf(TABLE.origins),
      members: rowsOf(TABLE.members),
      isPastJson: this.isPastJson,
      agreedVersion: this.agreedVersion,
      usesCodec: this.usesCodec,
      features: this.features,
      hasJsonValues: this.hasJsonValues,
      time: this.time,
      ids: this.ids.outcomes,
      comparison: this.comparison.record,
    };
  }

  load(saved: SavedRecord): void {
    const replacement = this.rows.beginReplace();
    for (const table of ['origins', 'members'] as const)
      for (const [key, value] of saved[table] ?? [])
        replacement.put(TABLE[table], Buffer.from(key, 'base64'), Buffer.from(value, 'base64'));
    replacement.finish(() => undefined);
    this.origins.load();
    this.directory.load();
    this.usesCodec = saved.usesCodec ?? false;
    this.use(saved.features ?? []);
    this.hasJsonValues = saved.hasJsonValues ?? false;
    this.isPastJson = saved.isPastJson ?? false;
    this.agreedVersion = saved.agreedVersion ?? 1;
    this.time = saved.time ?? 0;
    this.ids = new RememberedIds(saved.ids);
    this.comparison = new MemberComparison(saved.comparison);
  }
}

function base64(bytes: Uint8Array): string {
  return asBuffer(bytes).toString('base64');
}
