/**
 * `photos_at_MOMENT` is the bucket `photos` as it was at a revision, a time or a snapshot. No bucket has an underscore
 * in its name, and clients of S3 let one pass.
 */
import type { FilePlace, PastMoment } from '@synod/coordination/files/model/file-values.ts';
import { DoorRefusal } from './door-refusal.ts';

export interface ViewedPlace extends FilePlace {
  /** Undefined: the present. */
  readonly at: PastMoment | undefined;
}

const TIME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;

export function viewedPlace({ bucket: name, key }: FilePlace): ViewedPlace {
  const [, bucket, moment = ''] = /^([^_]+)_at_(.+)$/.exec(name) ?? [];
  return bucket === undefined ? { bucket: name, key, at: undefined } : { bucket, key, at: momentOf(moment) };
}

export function requirePresent({ bucket, at }: ViewedPlace): void {
  if (at !== undefined)
    throw new DoorRefusal('denied', `The past can only be listed and read. Use the bucket ${bucket}.`);
}

function momentOf(text: string): PastMoment {
  if (/^\d{1,15}$/.test(text)) return { revision: Number(text) };
  const timeMs = TIME.test(text) ? Date.parse(text.replace(TIME, '$1-$2-$3T$4:$5:$6Z')) : Number.NaN;
  return timeMs >= 0 ? { timeMs } : { snapshot: text };
}
