/** The events of buckets, which wait in the state until a queue or topic has them (F18). */

/** Part of the format: only append. */
export const EVENT_NAMES = [
  'ObjectCreated:Put',
  'ObjectCreated:Post',
  'ObjectCreated:Copy',
  'ObjectCreated:CompleteMultipartUpload',
  'ObjectRemoved:Delete',
  'ObjectRemoved:DeleteMarkerCreated',
] as const;

export type BucketEventName = (typeof EVENT_NAMES)[number];

export interface EventRule {
  readonly id: string;
  /** The ARN of a queue or topic. */
  readonly target: string;
  readonly names: readonly BucketEventName[];
  readonly prefix: string;
  readonly suffix: string;
}

export interface BucketEvent {
  /** Rises over all buckets. */
  readonly sequence: number;
  readonly name: BucketEventName;
  /** The id of the rule. */
  readonly rule: string;
  readonly timeMs: number;
  readonly bucket: string;
  readonly key: string;
  /** These two are of a created file. */
  readonly size: number | undefined;
  readonly etag: string | undefined;
  /** Undefined: the bucket has no versioning. */
  readonly versionId: string | undefined;
}

/** The oldest events of a target. It stays the same until it is reported as done. */
export interface EventBatch {
  /** The name under which the target remembers their sequences. */
  readonly source: string;
  readonly events: readonly BucketEvent[];
}

export interface EventBacklog {
  readonly target: string;
  readonly waiting: number;
  readonly oldestMs: number;
}
