/** Reads an address `s3://BUCKET/PREFIX`, which may end with `?at=MOMENT`. */
import { parseMoment } from '../../../base/values/moments.ts';
import { BackupProblem } from '../backup-problem.ts';

export interface S3Place {
  readonly address: string;
  readonly bucket: string;
  /** Empty, or with a slash at its end. */
  readonly prefix: string;
  /** The bucket is read as it was at this time. */
  readonly atMs: number | undefined;
}

/** Undefined: the address is a directory. @throws BackupProblem */
export function s3Place(address: string): S3Place | undefined {
  if (!/^[a-z][a-z\d+.-]*:\/\//i.test(address)) return undefined;
  const [, bucket, path = '', at] = /^s3:\/\/([\w.-]{3,63})(?:\/(.*?))?(?:\?at=(.*))?$/i.exec(address) ?? [];
  const folders = path.split('/').filter((name) => name !== '');
  if (bucket === undefined || folders.some((name) => /^\.\.?$/.test(name)))
    throw new BackupProblem(
      `a target is a directory or s3://BUCKET/PREFIX, not ${JSON.stringify(address)}. For a store other than Amazon's, also set AWS_ENDPOINT_URL`,
    );
  const moment = at === undefined ? undefined : parseMoment(at, { nowMs: Date.now() });
  if (typeof moment === 'string' || moment?.isAbsolute === false)
    throw new BackupProblem(
      `?at= takes a time with a zone, such as 2027-03-01T12:00Z, not ${JSON.stringify(at)}`,
    );
  return { address, bucket, prefix: folders.map((name) => `${name}/`).join(''), atMs: moment?.timeMs };
}
