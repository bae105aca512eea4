/** A bucket's rules for what expires. An element that is not understood is refused, or a rule could delete too much. */

import type { FileRemoval } from '@synod/coordination/files/model/file-changes.ts';
import type { ListedVersion, OpenUpload } from '@synod/coordination/files/model/file-values.ts';
import { DAY_MS } from '@synod/coordination/files/model/limits.ts';
import type { XmlElement } from '../../exchange/xml-element.ts';
import { refuseXml } from '../../exchange/xml-reader.ts';
import { storedTags, tagsIn } from '../wire/object-headers.ts';
import { notImplemented, S3Error } from '../wire/s3-error.ts';
import { countOf } from '../wire/s3-request.ts';

/** Days and times are infinite where a rule has no such action. */
export interface LifecycleRule {
  readonly prefix: string;
  readonly tags: readonly (readonly [string, string])[];
  readonly largerThanBytes: number;
  readonly smallerThanBytes: number;
  readonly currentDays: number;
  readonly currentUntilMs: number;
  readonly removesLoneMarkers: boolean;
  readonly noncurrentDays: number;
  readonly keptVersions: number;
  readonly uploadDays: number;
}

/** A version with its place among those of its key. */
export interface PlacedVersion {
  readonly version: Exclude<ListedVersion, { readonly kind: 'prefix' }>;
  /** How many newer versions there are, and when the oldest of them got the key. */
  readonly newerCount: number;
  readonly replacedMs: number;
  readonly isOldest: boolean;
}

const NEVER = Number.POSITIVE_INFINITY;
const ACTIONS = ['Expiration', 'NoncurrentVersionExpiration', 'AbortIncompleteMultipartUpload'];
const CONDITIONS = ['Prefix', 'Tag', 'ObjectSizeGreaterThan', 'ObjectSizeLessThan'];
const CHILDREN: Readonly<Record<string, readonly string[]>> = {
  LifecycleConfiguration: ['Rule'],
  Rule: ['ID', 'Status', 'Prefix', 'Filter', ...ACTIONS],
  Filter: ['And', ...CONDITIONS],
  And: CONDITIONS,
  Tag: ['Key', 'Value'],
  Expiration: ['Days', 'Date', 'ExpiredObjectDeleteMarker'],
  NoncurrentVersionExpiration: ['NoncurrentDays', 'NewerNoncurrentVersions'],
  AbortIncompleteMultipartUpload: ['DaysAfterInitiation'],
};

/** Checks all rules, and returns the enabled ones. */
export function readLifecycleRules(configuration: XmlElement): LifecycleRule[] {
  requireKnownElements(configuration);
  const elements = configuration.all('Rule');
  if (elements.length === 0) refuseXml('it needs a Rule');
  const ids = elements.flatMap((element) => element.textOf('ID') || []);
  if (new Set(ids).size < ids.length) throw new S3Error('InvalidArgument', 'Two rules have the same ID.');
  return elements.map(readRule).filter((_, at) => elements[at]?.textOf('Status') === 'Enabled');
}

/** What to remove if the version has expired. It has no effect on a file that was written meanwhile. */
export function expiryOf(
  rule: LifecycleRule,
  { version, newerCount, replacedMs, isOldest }: PlacedVersion,
  nowMs: number,
): FileRemoval | undefined {
  const { key, file } = version;
  const hasTags = rule.tags.every(([name, value]) => storedTags(file.attributes).get(name) === value);
  if (
    !key.startsWith(rule.prefix) ||
    !hasTags ||
    file.size <= rule.largerThanBytes ||
    file.size >= rule.smallerThanBytes
  )
    return undefined;
  const thisVersion = { key, versionId: file.versionId, ifRevision: file.revision };
  if (!version.isLatest)
    return newerCount > rule.keptVersions &&
      nowMs >= dueMs(Math.max(replacedMs, file.namedMs), rule.noncurrentDays)
      ? thisVersion
      : undefined;
  const isDue = nowMs >= Math.min(dueMs(file.namedMs, rule.currentDays), rule.currentUntilMs);
  if (version.kind === 'file') return isDue ? { key, ifRevision: file.revision } : undefined;
  return isOldest && (isDue || rule.removesLoneMarkers) ? thisVersion : undefined;
}

export function hasUploadExpired(
  rule: LifecycleRule,
  { key, createdMs }: OpenUpload,
  nowMs: number,
): boolean {
  return key.startsWith(rule.prefix) && nowMs >= dueMs(createdMs, rule.uploadDays);
}

/** As at AWS, at the following midnight in UTC. */
function dueMs(sinceMs: number, days: number): number {
  return (Math.ceil(sinceMs / DAY_MS) + days) * DAY_MS;
}

function requireKnownElements(parent: XmlElement): void {
  const known = CHILDREN[parent.name];
  if (known !== undefined && parent.text.trim() !== '') refuseXml(`${parent.name} cannot have text`);
  for (const child of parent.elements) {
    if (child.name.endsWith('Transition')) throw notImplemented('transitions between storage classes');
    if (!known?.includes(child.name) || child.namespace !== parent.namespace)
      refuseXml(`${parent.name} cannot have ${child.name}`);
    if (child.name !== 'Rule' && child.name !== 'Tag' && parent.all(child.name).length > 1)
      refuseXml(`${parent.name} has ${child.name} twice`);
    requireKnownElements(child);
  }
}

function readRule(rule: XmlElement): LifecycleRule {
  if (!/^(En|Dis)abled$/.test(rule.textOf('Status') ?? '')) refuseXml('a Status is Enabled or Disabled');
  const [current, noncurrent, uploads] = ACTIONS.map((name) => rule.child(name));
  if ((current ?? noncurrent ?? uploads) === undefined)
    throw new S3Error('InvalidRequest', `A rule needs one of ${ACTIONS.join(', ')}.`);
  const filter = rule.child('Filter');
  if (filter !== undefined && (filter.elements.length > 1 || rule.textOf('Prefix')))
    refuseXml('several conditions belong into Filter and And');
  const conditions = filter?.child('And') ?? filter ?? rule;
  const date = current?.textOf('Date');
  if (
    date !== undefined &&
    (!/^\d{4}-\d\d-\d\d/.test(date) ||
      Date.parse(date) % DAY_MS !== 0 ||
      current?.child('Days') !== undefined)
  )
    throw new S3Error('InvalidArgument', 'An Expiration has either Days, or a Date at midnight in UTC.');
  return {
    prefix: conditions.textOf('Prefix') ?? '',
    tags: tagsIn(conditions),
    largerThanBytes: numberIn(conditions, 'ObjectSizeGreaterThan') ?? -1,
    smallerThanBytes: numberIn(conditions, 'ObjectSizeLessThan') ?? Number.POSITIVE_INFINITY,
    currentDays: daysIn(current, 'Days'),
    currentUntilMs: date === undefined ? NEVER : Date.parse(date),
    removesLoneMarkers: current?.textOf('ExpiredObjectDeleteMarker') === 'true',
    noncurrentDays: daysIn(noncurrent, 'NoncurrentDays'),
    keptVersions: numberIn(noncurrent, 'NewerNoncurrentVersions') ?? 0,
    uploadDays: daysIn(uploads, 'DaysAfterInitiation'),
  };
}

function numberIn(parent: XmlElement | undefined, name: string): number | undefined {
  return countOf(name, parent?.textOf(name));
}

function daysIn(action: XmlElement | undefined, name: string): number {
  const days = numberIn(action, name) ?? NEVER;
  if (days === 0) throw new S3Error('InvalidArgument', `${name} must be 1 or more.`);
  return days;
}
