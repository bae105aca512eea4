/** The flags of commands that also talk to a second cluster. */
import { booleanFlag, type FlagValues, textFlag } from '../../terminal/commands/flags.ts';
import type { GlobalValues } from '../../terminal/commands/global-flags.ts';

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

/** The global flags as they count for the destination. */
export function destinationOf(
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
