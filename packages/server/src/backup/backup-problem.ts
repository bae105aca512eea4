/** An error for the operator who takes, reads or restores a backup. */

export class BackupProblem extends Error {}
