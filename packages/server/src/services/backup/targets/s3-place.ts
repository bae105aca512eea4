/** Reads an address `s3://BUCKET/PREFIX`. */
import { BackupProblem } from '../backup-problem.ts';

export interface S3Place {
  readonly address: string;
  readonly bucket: string;
  /** Empty, or with a slash at its end. */
  readonly prefix: string;
}

/** Undefined: the address is a directory. @throws BackupProblem */
export function s3Place(address: string): S3Place | undefined {
  if (!/^[a-z][a-z\d+.-]*:\/\//i.test(address)) return undefined;
  const [, bucket, path = ''] = /^s3:\/\/([\w.-]{3,63})(?:\/(.*))?$/i.exec(address) ?? [];
  const folders = path.split('/').filter((name) => name !== '');
  if (bucket === undefined || folders.some((name) => /^\.\.?$/.test(name)))
    throw new BackupProblem(
      `a target is a directory or s3://BUCKET/PREFIX, not ${JSON.stringify(address)}. For a store other than Amazon's, also set AWS_ENDPOINT_URL`,
    );
  return { address, bucket, prefix: folders.map((name) => `${name}/`).join('') };
}
