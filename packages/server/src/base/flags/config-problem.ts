/** Errors in a configuration. The message says what is wrong and what to do about it. */

export interface ConfigProblem {
  readonly message: string;
}

/** Thrown while reading a value; `readConfig` turns it into a ConfigProblem. */
export class ConfigFailure extends Error {
  override readonly name = 'ConfigFailure';
}

export function refuse(message: string): never {
  throw new ConfigFailure(message);
}
