/** Writes the events of a change in the change's own entry, and hands them out in batches (F18). */

import { present } from '../../state/present.ts';
import { fromUtf8 } from '../../state/utf8.ts';
import type { ChangeInput, StoreChanges } from '../model/blob-upkeep.ts';
import type {
  BucketEvent,
  BucketEventName,
  EventBacklog,
  EventBatch,
  EventRule,
} from '../model/bucket-events.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import type { FilePlace } from '../model/file-values.ts';
import { BATCH_EVENTS_MAX, WAITING_EVENTS_MAX } from '../model/limits.ts';
import type { BucketEdit, FileTables } from './file-tables.ts';
import { type ByteText, endedKey, numberKey, toByteText } from './row-keys.ts';

type Kind = keyof StoreChanges;

/** The changes that make events, and what they call the files that they write. */
const CREATIONS: Readonly<Partial<Record<Kind, BucketEventName>>> = {
  put: 'ObjectCreated:Put',
  post: 'ObjectCreated:Post',
  copy: 'ObjectCreated:Copy',
  move: 'ObjectCreated:Copy',
  completeUpload: 'ObjectCreated:CompleteMultipartUpload',
  // These may write an empty file, or the marker of a folder.
  lock: 'ObjectCreated:Put',
  patch: 'ObjectCreated:Put',
  remove: 'ObjectCreated:Put',
  removeFolder: 'ObjectCreated:Put',
};

export class FileEvents {
  /** For the member's courier. It is called in the middle of an entry. */
  onEvent: (() => void) | undefined;
  private readonly tables: FileTables;
  /** Of the change that is being applied. */
  private creation: BucketEventName = 'ObjectCreated:Put';

  constructor(tables: FileTables) {
    this.tables = tables;
  }

  /** Called before each change. Refuses it if its events would have no room. */
  begin(kind: Kind, input: object): void {
    const creation = CREATIONS[kind];
    if (creation === undefined) return;
    this.creation = creation;
    if ((this.tables.counters.get('events') ?? 0) < WAITING_EVENTS_MAX) return;
    for (const { bucket, keys } of changedKeys(kind, input))
      for (const rule of this.rulesOf(bucket))
        if (keys.some((key) => covers(rule, key) || (/(^|\/)$/.test(key) && reaches(rule, key)))) {
          const waiting = this.tables.eventStreams.get(toByteText(rule.target))?.waiting ?? 0;
          if (waiting >= WAITING_EVENTS_MAX) throw new FileRefusal('eventsWaiting', rule.target);
        }
  }

  setRules(bucket: string, rules: readonly EventRule[]): void {
    if (rules.length > 0) this.tables.eventRules.put(bucket, rules);
    else if (this.rulesOf(bucket).length > 0) this.tables.eventRules.remove(bucket);
  }

  /** Whether a file below this folder may make an event. */
  watches({ bucket }: BucketEdit, folder: ByteText): boolean {
    return this.rulesOf(bucket.name).some((rule) => reaches(rule, fromUtf8(folder)));
  }

  created(edit: BucketEdit, key: ByteText, file: Pick<BucketEvent, 'size' | 'etag' | 'versionId'>): void {
    this.note(edit, key, { ...file, name: this.creation });
  }

  removed(edit: BucketEdit, key: ByteText, versionId?: string, isMarkerMade = false): void {
    const name = isMarkerMade ? 'ObjectRemoved:DeleteMarkerCreated' : 'ObjectRemoved:Delete';
    this.note(edit, key, { name, versionId, size: undefined, etag: undefined });
  }

  /** A batch keeps the source that it got first. So the target knows it again, whoever brings it. */
  take({ target, source, done }: ChangeInput<'takeEvents'>): EventBatch | undefined {
    const { eventStreams, events } = this.tables;
    const name = toByteText(target);
    const first = (): BucketEvent[] =>
      events.some(endedKey(name), { limit: BATCH_EVENTS_MAX }).map(([, event]) => event);
    let stream = eventStreams.get(name);
    if (stream === undefined) return undefined;
    if (stream.batchEnd === done) {
      const delivered = first().filter(({ sequence }) => sequence <= done);
      for (const { sequence } of delivered) events.remove(endedKey(name) + numberKey(sequence));
      stream = { waiting: stream.waiting - delivered.length, source: '', batchEnd: 0 };
    }
    const oldest = first();
    const last = oldest.at(-1);
    if (last === undefined) return void eventStreams.remove(name);
    if (stream.batchEnd === 0) stream = { ...stream, source, batchEnd: last.sequence };
    eventStreams.put(name, stream);
    const { batchEnd } = stream;
    return { source: stream.source, events: oldest.filter(({ sequence }) => sequence <= batchEnd) };
  }

  backlogs(): EventBacklog[] {
    return Array.from(this.tables.eventStreams.scan(), ([name, { waiting }]) => ({
      target: fromUtf8(name),
      waiting,
      oldestMs: present(this.tables.events.first(endedKey(name)), 'a stream has an event')[1].timeMs,
    }));
  }

  private rulesOf(bucket: string): readonly EventRule[] {
    return this.tables.eventRules.get(toByteText(bucket)) ?? [];
  }

  private note(
    { bucket, nowMs }: BucketEdit,
    bytes: ByteText,
    facts: Pick<BucketEvent, 'name' | 'size' | 'etag' | 'versionId'>,
  ): void {
    const { counters, events, eventStreams } = this.tables;
    const rules = this.rulesOf(bucket.name);
    if (rules.length === 0) return;
    const key = fromUtf8(bytes);
    const versionId = bucket.versioning === 'off' ? undefined : facts.versionId;
    const event = { ...facts, versionId, timeMs: nowMs, bucket: bucket.name, key };
    /** Rules that overlap give a target one event. */
    const served = new Set<string>();
    for (const rule of rules) {
      if (!rule.names.includes(facts.name) || !covers(rule, key) || served.has(rule.target)) continue;
      served.add(rule.target);
      const name = toByteText(rule.target);
      const sequence = (counters.get('events') ?? 0) + 1;
      const stream = eventStreams.get(name) ?? { waiting: 0, source: '', batchEnd: 0 };
      counters.put('events', sequence);
      events.put(endedKey(name) + numberKey(sequence), { ...event, sequence, rule: rule.id });
      eventStreams.put(name, { ...stream, waiting: stream.waiting + 1 });
      this.onEvent?.();
    }
  }
}

function covers({ prefix, suffix }: EventRule, key: string): boolean {
  return key.startsWith(prefix) && key.endsWith(suffix);
}

function reaches({ prefix }: EventRule, folder: string): boolean {
  return folder.startsWith(prefix) || prefix.startsWith(folder);
}

function changedKeys(kind: Kind, input: object): { bucket: string; keys: string[] }[] {
  if (kind === 'remove') {
    const { bucket, files } = input as ChangeInput<'remove'>;
    return [{ bucket, keys: files.map(({ key }) => key) }];
  }
  const { from, to } = input as ChangeInput<'move'>;
  const places = kind === 'move' ? [from, to] : [kind === 'copy' ? to : (input as FilePlace)];
  return places.map(({ bucket, key }) => ({ bucket, keys: [key] }));
}
