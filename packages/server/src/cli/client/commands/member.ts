/** `synod member list|add|remove|update|promote`. */
import type { MemberAddResponse } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { isSerializable } from '../key-requests.ts';

export const memberList = clientCommand({
  usage: '[options]',
  description: 'Columns of -w simple: ID, status, name, peer addresses, client addresses, is learner.',
  flags: {
    consistency: textFlag('l: linearizable; s: serializable, which may be stale', {
      default: 'l',
      choices: ['l', 's'],
    }),
  },
  examples: ['synod member list', 'synod member list -w table'],
  async run({ flags, client, print }) {
    const isLocal = isSerializable(flags.consistency);
    await print('memberList', await client.call(RPC.memberList, { linearizable: !isLocal }, { isLocal }));
    return EXIT_OK;
  },
});

const PEER_URLS = textFlag('addresses for the other members, separated by commas');

/** etcd's clients know the server's text, so the server cannot add a remedy to it. */
function withRemedy(remedy: string): (error: Error) => never {
  return (error) => {
    if (!error.message.endsWith('unhealthy cluster')) throw error;
    throw new CommandFailure(
      EXIT_FAILED,
      `${error.message}. ${remedy} If all run, try again in five seconds.`,
    );
  };
}

export const memberAdd = clientCommand({
  usage: '<name> [options]',
  description: 'Prints the environment variables to start the new member with.',
  flags: {
    'peer-urls': PEER_URLS,
    learner: booleanFlag('without a vote until `member promote`'),
  },
  examples: ['synod member add m4 --peer-urls http://10.0.0.4:2380 --learner'],
  async run({ words, flags, globals, client, print, say }) {
    const [name, ...more] = words;
    if (name === undefined) throw badArguments('member name not provided');
    if (more.length > 0) {
      const url = more.find((word) => /^https?:/i.test(word));
      throw badArguments(`too many arguments${url === undefined ? '' : `, did you mean --peer-urls=${url}`}`);
    }
    if (flags['peer-urls'] === '') throw badArguments('member peer urls not provided: give --peer-urls');
    const request = { peerURLs: flags['peer-urls'].split(','), isLearner: flags.learner };
    const response = await client
      .call(RPC.memberAdd, request)
      .catch(withRemedy('Start or remove the members that are down first.'));
    const { member } = response;
    if (member === undefined) throw badArguments('the server does not say which member it added');
    await print('memberAdd', { response, member });
    if (globals['write-out'] === 'simple') say(startingEnvironment(name, response, member.ID));
    return EXIT_OK;
  },
});

function startingEnvironment(name: string, { member, members }: MemberAddResponse, id: string): string {
  const cluster = members.flatMap((one) =>
    one.peerURLs.map((url) => `${one.ID === id ? name : one.name}=${url}`),
  );
  return `
ETCD_NAME=${JSON.stringify(name)}
ETCD_INITIAL_CLUSTER=${JSON.stringify(cluster.join(','))}
ETCD_INITIAL_ADVERTISE_PEER_URLS=${JSON.stringify(member?.peerURLs.join(',') ?? '')}
ETCD_INITIAL_CLUSTER_STATE="existing"
`;
}

/** A member first checks that no group needs the removed one, and then waits until all have let it go. */
const REMOVAL_WAIT_MS = 30_000;

export const memberRemove = clientCommand({
  usage: '<member>',
  description: '<member> is an ID, as `member list` prints it.',
  flags: {},
  examples: ['synod member remove 8e9e05c52164694d'],
  async run({ words, client, print }) {
    const ID = onlyMember(words);
    // A cluster that cannot be reached fails here, within the usual time.
    await client.call(RPC.memberList);
    const response = await client
      .call(RPC.memberRemove, { ID }, { waitMs: REMOVAL_WAIT_MS })
      .catch(
        withRemedy('The other voters need a majority. If some are down, `synod health` says what to do.'),
      );
    await print('memberChange', { verb: 'removed from', member: ID, response });
    return EXIT_OK;
  },
});

export const memberUpdate = clientCommand({
  usage: '<member> [options]',
  description: 'Tells the other members the new addresses.',
  flags: { 'peer-urls': PEER_URLS },
  examples: ['synod member update 8e9e05c52164694d --peer-urls http://10.0.0.9:2380'],
  async run({ words, flags, client, print }) {
    const ID = onlyMember(words);
    if (flags['peer-urls'] === '') throw badArguments('member peer urls not provided: give --peer-urls');
    const response = await client.call(RPC.memberUpdate, { ID, peerURLs: flags['peer-urls'].split(',') });
    await print('memberChange', { verb: 'updated in', member: ID, response });
    return EXIT_OK;
  },
});

export const memberPromote = clientCommand({
  usage: '<member>',
  description: 'The learner must have caught up with the leader.',
  flags: {},
  examples: ['synod member promote 8e9e05c52164694d'],
  async run({ words, client, print }) {
    const ID = onlyMember(words);
    const response = await client.call(RPC.memberPromote, { ID });
    await print('memberChange', { verb: 'promoted in', member: ID, response });
    return EXIT_OK;
  },
});

function onlyMember(words: readonly string[]): string {
  const [text, ...more] = words;
  if (text === undefined || more.length > 0) throw badArguments('member ID is not provided');
  const id = memberIdOf(text);
  if (id === undefined)
    throw badArguments(
      `bad member ID arg ${JSON.stringify(text)}, expecting ID in Hex, as member list prints it`,
    );
  return id;
}

/** 16 hex digits; undefined unless the text is a hexadecimal number of at most 64 bits. */
export function memberIdOf(text: string): string | undefined {
  return /^0*[0-9a-f]{1,16}$/i.test(text) ? text.toLowerCase().padStart(16, '0').slice(-16) : undefined;
}
