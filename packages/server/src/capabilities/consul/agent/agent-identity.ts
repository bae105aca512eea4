/** Finds an agent's name, address and credential: in its data directory, or by enrolling with a join token. */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { makeDirectory, mayWriteIn } from '@synod/network/files/durable-files.ts';
import { addressTowards } from '@synod/network/sockets/address-towards.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { refuse } from '../../../base/flags/config-problem.ts';
import { type JoinToken, parseJoinToken } from '../../../services/joining/join-token.ts';
import { AGENT_CALLS, type AgentEnrolment, type HostDescription } from '../hosts/host-messages.ts';
import type { AgentCredential, AgentDirectory } from './agent-directory.ts';

interface Given extends Pick<HostDescription, 'meta'> {
  readonly directory: AgentDirectory;
  readonly token: string | undefined;
  readonly name: string | undefined;
  readonly address: string | undefined;
  readonly log: Log;
}

interface Identity {
  readonly credential: AgentCredential;
  readonly address: string;
}

/** The token of the last enrolment is not used again, so the same command restarts an agent after the token has expired. */
export async function identify(given: Given): Promise<Identity> {
  const { directory, log } = given;
  const stored = directory.read('agent');
  const name = (given.name ?? stored?.name ?? hostname()).toLowerCase();
  if (stored !== undefined && stored.name !== name)
    refuse(
      `${directory.path} belongs to the agent ${stored.name}: to be ${name}, start with a token and another --data-dir`,
    );
  const token = given.token === undefined ? undefined : parseJoinToken(given.token, 'agent');
  if (token !== undefined && token.id !== stored?.tokenId)
    try {
      return await enrol(token, given, {
        name,
        formerSecret: stored?.secret,
        mayRename: (given.name ?? stored) === undefined,
      });
    } catch (error) {
      if (!stored?.tokenId) throw error;
      log.warn(
        `the agent keeps its credential, because the new token did not work: ${(error as Error).message}`,
      );
    }
  if (stored === undefined)
    refuse(`${directory.path} has no credential yet: give a token from 'synod token create --role agent'`);
  return { credential: stored, address: await ownAddress(given, stored.endpoints) };
}

async function enrol(
  token: JoinToken,
  given: Given,
  own: Pick<AgentEnrolment, 'name' | 'formerSecret' | 'mayRename'>,
): Promise<Identity> {
  const { directory, meta } = given;
  if (!mayWriteIn(directory.path)) refuse(`cannot write to ${directory.path}: choose another --data-dir`);
  const { callWithToken } = await import('../../../services/joining/token-call.ts');
  const address = await ownAddress(given, token.endpoints);
  const secret = randomUUID();
  const { authorities, output } = await callWithToken(token, AGENT_CALLS, 'enrol', {
    ...own,
    secret,
    address,
    meta,
  });
  const { name } = output;
  if (name !== own.name) given.log.warn(`another host has the name ${own.name}, so this node is ${name}`);
  const credential = { name, secret, tokenId: token.id, endpoints: token.endpoints, authorities };
  makeDirectory(directory.path);
  directory.write('agent', credential);
  return { credential, address };
}

async function ownAddress({ address }: Given, endpoints: readonly string[]): Promise<string> {
  return (
    address ??
    (await addressTowards(endpoints)) ??
    refuse(`this host has no route to ${endpoints.join(', ')}: check its network, or give --address`)
  );
}
