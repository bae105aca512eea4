/** Reads the keys of web tokens from their files, and checks at the start that they fit the signing method. */
import { readFile } from 'node:fs/promises';
import { pemOf } from '@synod/network/tls/pem-file.ts';
import { ConfigurationFault } from '@synod/runtime/start/start-failure.ts';
import { type WebTokenKeys, WebTokenKind } from '../host/tokens/web-token-kind.ts';
import type { TokenOptions } from '../host/tokens/web-token-options.ts';

/** @throws ConfigurationFault */
export async function readWebTokenKeys(
  options: Exclude<TokenOptions, { kind: 'simple' }>,
): Promise<WebTokenKeys> {
  const keys: WebTokenKeys = {
    signMethod: options.signMethod,
    ttlMs: options.ttlMs,
    publicKey: await contentOf(options.publicKeyFile),
    privateKey: await contentOf(options.privateKeyFile),
  };
  try {
    await new WebTokenKind({
      keys,
      nowMs: Date.now,
      accounts: { revision: 0, user: () => undefined },
    }).tryKeys();
  } catch (error) {
    throw new ConfigurationFault(
      `the keys of --auth-token do not fit ${options.signMethod}: ${(error as Error).message}. Give a pair of keys of that kind as PEM files.`,
    );
  }
  return keys;
}

async function contentOf(file: string | undefined): Promise<Buffer | undefined> {
  if (file === undefined) return undefined;
  try {
    return pemOf(await readFile(file));
  } catch (error) {
    throw new ConfigurationFault(
      `cannot read the key file ${file} of --auth-token: ${(error as Error).message}`,
    );
  }
}
