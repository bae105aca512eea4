/** `synod auth enable|disable|status`. */
import { CallFailure } from '@synod/client/call-failure.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';

const ROOT_WITHOUT_ROLE = 'etcdserver: root user does not have root role';
const ROLE_EXISTS = 'etcdserver: role name already exists';

export const authEnable = clientCommand({
  usage: '',
  description:
    'From then on every request needs a user. The user root must exist; it gets the role root if it lacks it.',
  flags: {},
  examples: ['synod user add root', 'synod auth enable'],
  async run({ words, client, say }) {
    if (words.length > 0) throw badArguments('auth enable command does not accept any arguments');
    try {
      await client.call(RPC.authEnable);
    } catch (error) {
      if (!isText(error, ROOT_WITHOUT_ROLE)) throw error;
      await giveRootItsRole(client);
      await client.call(RPC.authEnable);
    }
    say('Authentication Enabled\n');
    return EXIT_OK;
  },
});

async function giveRootItsRole(client: EtcdClient): Promise<void> {
  try {
    await client.call(RPC.roleAdd, { name: 'root' });
  } catch (error) {
    if (!isText(error, ROLE_EXISTS)) throw error;
  }
  await client.call(RPC.userGrantRole, { user: 'root', role: 'root' });
}

function isText(error: unknown, text: string): boolean {
  return error instanceof CallFailure && error.status.text === text;
}

export const authDisable = clientCommand({
  usage: '',
  description: 'Anybody who can connect may do everything from then on.',
  flags: {},
  examples: ['synod --user root auth disable'],
  async run({ words, client, say }) {
    if (words.length > 0) throw badArguments('auth disable command does not accept any arguments');
    await client.call(RPC.authDisable);
    say('Authentication Disabled\n');
    return EXIT_OK;
  },
});

export const authStatus = clientCommand({
  usage: '',
  description: '',
  flags: {},
  examples: ['synod auth status'],
  async run({ words, client, print }) {
    if (words.length > 0) throw badArguments('auth status command does not accept any arguments');
    await print('authStatus', await client.call(RPC.authStatus));
    return EXIT_OK;
  },
});
