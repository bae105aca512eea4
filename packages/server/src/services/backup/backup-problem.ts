/** An error for the operator who takes, reads or restores a backup. */

export class BackupProblem extends Error {}

/** The target works, but does not allow a request. A bucket that retains its files refuses to replace or remove them. */
export class TargetRefusal extends BackupProblem {}

export const OWN_STORE_PROBLEM =
  'the AWS_ variables lead to this cluster’s own file store, where a backup would be lost with the cluster. Unset them or set them for another store, also AWS_ENDPOINT_URL_S3 and AWS_CA_BUNDLE';

export const EMPTY_TARGET = 'is empty or gone, although the cluster has written backups to it';

export const NO_VERSION_LISTING =
  'does not show the versions of its files. The credentials need s3:ListBucketVersions and s3:GetObjectVersion';
