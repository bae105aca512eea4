/** Tells whoever gives out rights that they limit nobody yet. */
import { CallFailure } from '@synod/client/call-failure.ts';
import { RPC } from '@synod/client/rpc.ts';
import type { CommandContext } from '../../terminal/commands/client-command.ts';

export async function warnIfAuthIsOff({
  client,
  terminal,
}: Pick<CommandContext, 'client' | 'terminal'>): Promise<void> {
  try {
    if ((await client.call(RPC.authStatus)).enabled) return;
  } catch (error) {
    // The command itself has succeeded.
    if (error instanceof CallFailure) return;
    throw error;
  }
  terminal.error(
    'Warning: authentication is off, so roles limit nobody, and whoever reaches this address may do everything. Run `synod user add root` and `synod auth enable`.\n',
  );
}
