/** Why the file store refuses a request. Only after `outcomeUnknown` may a change have taken effect. */

const EXPLANATIONS = {
  noSuchBucket: 'the bucket does not exist',
  bucketExists: 'the bucket exists already',
  bucketNotEmpty: 'the bucket still has files, versions or snapshots; delete them first',
  badBucketName: "a bucket's name has 3 to 63 lower-case letters, digits, dots and hyphens",
  noSuchKey: 'the file or folder does not exist',
  noSuchVersion: 'the version does not exist',
  badKey: "a key is valid Unicode and not empty, and a folder's name ends in a slash",
  keyTooLong: 'a key would be longer than 1,024 bytes',
  noParent: 'the parent folder does not exist; create it first',
  nameTaken: 'the name is in use',
  intoItself: 'source and target are the same, or one contains the other',
  conditionFailed: 'a condition of the request does not hold',
  locked: 'another client has a lock on it',
  noSuchLock: 'the lock does not exist or has expired',
  noSuchUpload: 'the upload does not exist, or has ended',
  badPart: 'a part was not uploaded, or has another ETag',
  badPartOrder: 'parts must be listed in ascending order',
  partTooSmall: 'every part but the last must have at least 5 MiB',
  noSuchSnapshot: 'the snapshot does not exist',
  snapshotExists: 'the snapshot exists already',
  pastExpired:
    "that moment is older than the bucket's trash, which has expired, was emptied or gave way to new writes; use a later one, or a snapshot",
  badRequest: 'a value of the request is not valid',
  tooLarge: 'the request exceeds a limit',
  quotaExceeded: "the bucket's quota is used up; delete files or raise the quota",
  noSpace:
    'too few disks have room above --min-free-bytes and --files-reserve-bytes, or --quota-backend-bytes or --memory-limit is reached; delete files and empty the trash, or add space; `synod health` names the cause',
  eventsWaiting:
    "too many events wait for this target; see `synod health`, or take it out of the bucket's notification",
  unavailable:
    'too few members can be reached, or the alarm CORRUPT names this one; try again, or at another member',
  outcomeUnknown: 'the cluster did not answer in time, and the change may have taken effect',
  unreadable: 'no member that can be reached has a good copy of the data',
  foreignDisk: 'the directory of blobs belongs to another member or cluster; move it away',
} as const;

export type FileRefusalCode = keyof typeof EXPLANATIONS;

export class FileRefusal extends Error {
  readonly code: FileRefusalCode;
  /** What the refusal is about. For `locked`: the key of the lock. */
  readonly subject: string;
  readonly explanation: string;

  constructor(code: FileRefusalCode, subject = '', explanation: string = EXPLANATIONS[code]) {
    super(subject === '' ? explanation : `${subject}: ${explanation}`);
    this.code = code;
    this.subject = subject;
    this.explanation = explanation;
  }
}

/** For `catch`: turns a refusal into undefined. Any other error is a bug, and is thrown again. */
export function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof FileRefusal)) throw error;
  return undefined;
}
