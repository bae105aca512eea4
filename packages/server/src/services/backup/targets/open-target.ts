/** Finds the target for an address. */
import { pathWithHome } from '../../../base/flags/home-path.ts';
import type { BackupTarget } from './backup-target.ts';
import { DirectoryTarget } from './directory-target.ts';
import { PastBucket } from './past-bucket.ts';
import type { TargetVariables } from './s3-access.ts';
import { s3Place } from './s3-place.ts';
import { S3Target } from './s3-target.ts';

/** @throws BackupProblem */
export function openTarget(address: string, variables: TargetVariables): BackupTarget {
  const place = s3Place(address);
  if (place === undefined) return new DirectoryTarget(pathWithHome(address));
  const bucket = new S3Target(place, variables);
  return place.atMs === undefined ? bucket : new PastBucket(bucket, place.atMs);
}
