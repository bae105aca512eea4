/**
 * Turns the messages of a member into errors for the application that it runs in. The messages name flags of the command `synod`;
 * the errors name the options that the application gave instead.
 */
import { InvalidError } from '@synod/sdk/errors.ts';

const OPTIONS: Readonly<Record<string, string>> = {
  '--data-dir': '`dataDirectory`',
  '--name': '`name`',
  '--initial-cluster': '`peers`',
  '--initial-advertise-peer-urls': '`peers`',
  '--listen-peer-urls': '`peers`',
  '--listen-client-urls': '`clientUrls`',
  '--advertise-client-urls': '`clientUrls`',
  '--observe': '`members`',
  // Of `synod token create`.
  '--role': '--role',
  '--consensus': '`protocol`',
};

export function inOptions(message: string): string {
  return message
    .replace(' and --initial-cluster-token', '')
    .replace(/--[a-z][a-z-]*/g, (flag) => OPTIONS[flag] ?? `\`settings['${flag.slice(2)}']\``);
}

/** The first sentence of such a message says what is wrong, the rest what to do. */
export function libraryError({ message }: { readonly message: string }, cause: unknown): InvalidError {
  const [, what, remedy] = /^(.+?)\. (.+)$/s.exec(inOptions(message)) ?? [];
  return new InvalidError(
    `The member could not start: ${what ?? inOptions(message)}`,
    remedy ?? 'Mend that and open it again.',
    { cause },
  );
}
