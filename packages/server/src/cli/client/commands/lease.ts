/** `synod lease grant|revoke|timetolive|list|keep-alive`. */

import { CallFailure } from '@synod/client/call-failure.ts';
import { leaseRenewals } from '@synod/client/lease-session.ts';
import { RPC } from '@synod/client/rpc.ts';
import type { LeaseId } from '@synod/coordination/state/values.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, secondsIn } from '../../../terminal/commands/flags.ts';
import {
  EXIT_BAD_CONNECTION,
  EXIT_FAILED,
  EXIT_INTERRUPTED,
  EXIT_OK,
} from '../../../terminal/process/exit-codes.ts';
import { leaseIdOf } from '../key-requests.ts';
import { hexLease } from '../writers/go-formats.ts';

export const leaseGrant = clientCommand({
  usage: '<ttl in seconds>',
  description: 'Keys written with `put --lease` are deleted when the lease ends.',
  flags: {},
  examples: ['synod lease grant 60', 'synod lease grant 60 -w json'],
  async run({ words, client, print, terminal }) {
    const [text] = words;
    if (text === undefined || words.length > 1) throw badArguments('lease grant command needs TTL argument');
    const ttl = secondsIn(text, (message) => terminal.error(`Warning: ${message}\n`));
    if (ttl === undefined)
      throw badArguments(
        `bad TTL ${JSON.stringify(text)}: it is a whole number of seconds, such as 90 or 5m`,
      );
    await print('leaseGrant', await client.call(RPC.leaseGrant, { TTL: ttl }));
    return EXIT_OK;
  },
});

export const leaseRevoke = clientCommand({
  usage: '<lease>',
  description: '',
  flags: {},
  examples: ['synod lease revoke 694d7a2c9f0a1b2c'],
  async run({ words, client, print }) {
    const lease = onlyLease(words, 'lease revoke command needs 1 argument');
    try {
      const response = await client.call(RPC.leaseRevoke, { ID: lease });
      await print('leaseRevoke', { lease, response });
    } catch (error) {
      if (!(error instanceof CallFailure) || error.kind !== 'call') throw error;
      throw new CommandFailure(EXIT_FAILED, `failed to revoke lease (${error.message})`);
    }
    return EXIT_OK;
  },
});

export const leaseTimeToLive = clientCommand({
  usage: '<lease> [options]',
  description: '',
  flags: { keys: booleanFlag('also show the attached keys') },
  examples: ['synod lease timetolive 694d7a2c9f0a1b2c --keys'],
  async run({ words, flags, client, print }) {
    const lease = onlyLease(words, 'lease timetolive command needs lease ID as argument');
    const response = await client.call(RPC.leaseTimeToLive, { ID: lease, keys: flags.keys });
    await print('leaseTimeToLive', { response, withKeys: flags.keys });
    return EXIT_OK;
  },
});

export const leaseList = clientCommand({
  usage: '',
  description: '',
  flags: {},
  examples: ['synod lease list', 'synod lease list -w json'],
  async run({ client, print }) {
    await print('leases', await client.call(RPC.leaseLeases));
    return EXIT_OK;
  },
});

export const leaseKeepAlive = clientCommand({
  usage: '[options] <lease>',
  description: 'Runs until the lease ends or the command is stopped.',
  flags: { once: booleanFlag('renew it once, then exit') },
  examples: ['synod lease keep-alive 694d7a2c9f0a1b2c', 'synod lease keep-alive --once 694d7a2c9f0a1b2c'],
  async run({ words, flags, client, terminal, print, say }) {
    const lease = onlyLease(words, 'lease keep-alive command needs lease ID as argument');
    if (!flags.once) await terminal.endWithReader();
    for await (const answer of leaseRenewals(client, lease, terminal.interrupted)) {
      await print('leaseKeepAlive', answer);
      if (flags.once) return EXIT_OK;
    }
    if (flags.once) throw new CommandFailure(EXIT_BAD_CONNECTION, 'etcdserver: requested lease not found');
    if (terminal.interrupted.aborted) return EXIT_INTERRUPTED;
    say(`lease ${hexLease(lease)} expired or revoked.\n`);
    return EXIT_OK;
  },
});

function onlyLease(words: readonly string[], otherwise: string): LeaseId {
  const [text] = words;
  if (text === undefined || words.length > 1) throw badArguments(otherwise);
  const lease = leaseIdOf(text);
  if (lease === undefined)
    throw badArguments(
      `bad lease ID arg ${JSON.stringify(text)}, expecting ID in Hex, as lease grant prints it`,
    );
  return lease;
}
