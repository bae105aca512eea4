/** Why a member could not start, and what to do, in words for its operator. */
export class StartFailure extends Error {
  override readonly name: string = 'StartFailure';
}

/** The configuration is contradictory or names bad files: another start with the same one will fail too. */
export class ConfigurationFault extends StartFailure {
  override readonly name = 'ConfigurationFault';
}
