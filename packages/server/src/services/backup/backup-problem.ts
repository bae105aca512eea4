/** An error for the operator who takes, reads or restores a backup. */

export class BackupProblem extends Error {}

export const OWN_STORE_PROBLEM =
  'the AWS_ variables lead to this cluster’s own file store, where a backup would be lost with the cluster. Set them for another store, also AWS_ENDPOINT_URL_S3 and AWS_CA_BUNDLE';
