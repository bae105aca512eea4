/** The options that all members inside an application need: their directory, and where each member listens for the others. */
import { resolve } from 'node:path';
import { InvalidError } from '@synod/sdk/errors.ts';
import { readUrl } from '../addresses/urls.ts';

export type Peers = Readonly<Record<string, string>>;

/** @returns the absolute path @throws InvalidError if there is none */
export function checkDirectory(dataDirectory: string): string {
  if (typeof dataDirectory === 'string' && dataDirectory !== '') return resolve(dataDirectory);
  throw new InvalidError(
    '`dataDirectory` is missing',
    'Give the path of a directory for the data of this member.',
  );
}

/** @returns this member's own address @throws InvalidError if `peers` does not describe one cluster with this member in it */
export function checkPeers(name: string, peers: Peers): string {
  if (typeof peers !== 'object' || peers === null)
    throw new InvalidError(
      '`peers` is missing',
      "Give each member's address by its name: { a: 'http://host:port' }.",
    );
  const names = new Map<string, string>();
  for (const [peer, text] of Object.entries(peers)) {
    if (peer === '' || /[=,]/.test(peer))
      throw new InvalidError(`'${peer}' in \`peers\` is no name`, 'Use letters, digits and dashes.');
    const url = readUrl(String(text));
    if (typeof url !== 'string')
      throw new InvalidError(
        `\`peers\` has no usable address for '${peer}': ${url.problem}`,
        'Write it as http://host:port.',
      );
    const other = names.get(url);
    if (other !== undefined)
      throw new InvalidError(
        `\`peers\` gives '${other}' and '${peer}' the same address, ${url}`,
        'Each member needs an address of its own.',
      );
    names.set(url, peer);
  }
  const own = peers[name];
  if (own === undefined)
    throw new InvalidError(
      `\`peers\` has no address for this member, '${name}'`,
      `Add it, or give as \`name\` one of: ${Object.keys(peers).join(', ')}.`,
    );
  return own;
}
