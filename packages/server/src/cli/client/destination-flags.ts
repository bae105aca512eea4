/** The flags of commands that also talk to a second cluster. */
import type { NameOfSetting } from '@synod/client/dial.ts';
import type { EtcdClientOptions } from '@synod/client/etcd-client.ts';
import type { CommandContext } from '../../terminal/commands/client-command.ts';
import { booleanFlag, type FlagValues, textFlag } from '../../terminal/commands/flags.ts';
import type { GlobalValues } from '../../terminal/commands/global-flags.ts';
import { clientOptions } from './client-options.ts';

export const DESTINATION_FLAGS = {
  'dest-cacert': textFlag('like --cacert, for the destination'),
  'dest-cert': textFlag('like --cert, for the destination'),
  'dest-key': textFlag('like --key, for the destination'),
  'dest-insecure-transport': booleanFlag('like --insecure-transport, for the destination', {
    default: true,
  }),
  'dest-user': textFlag('like --user, for the destination'),
  'dest-password': textFlag('password of --dest-user'),
};

/** Advice in errors must not name the flags of the source. */
const nameOf: NameOfSetting = (setting) =>
  setting === 'endpoints' ? 'The destination argument' : `--dest-${setting}`;

/** @throws CommandFailure */
export async function destinationOptions(
  endpoints: string,
  {
    flags,
    globals,
    terminal,
    dns,
  }: Pick<CommandContext<typeof DESTINATION_FLAGS>, 'flags' | 'globals' | 'terminal' | 'dns'>,
): Promise<EtcdClientOptions> {
  return { ...(await clientOptions(destinationOf(endpoints, flags, globals), terminal, dns)), nameOf };
}

/** The global flags as they count for the destination. */
function destinationOf(
  endpoints: string,
  flags: FlagValues<typeof DESTINATION_FLAGS>,
  globals: GlobalValues,
): GlobalValues {
  return {
    ...globals,
    endpoints,
    'discovery-srv': '',
    'auth-jwt-token': '',
    cacert: flags['dest-cacert'],
    cert: flags['dest-cert'],
    key: flags['dest-key'],
    'insecure-transport': flags['dest-insecure-transport'],
    user: flags['dest-user'],
    password: flags['dest-password'],
  };
}
