/** Finds the name, the address and the ports of a managed member. All throw ConfigFailure. */
import { defaultHost, knownInterfaces } from '@synod/network/sockets/default-host.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { countOf, invalid } from '../../base/flags/flag-values.ts';
import { isHost } from '../../member/managed/cluster-settings.ts';
import { PORT_COUNT } from '../../member/managed/limits.ts';
import type { MemberPlace } from '../../member/managed/member-home.ts';
import type { ManagedLine } from './managed-line.ts';

const BASE_PORT = 2379;
const NAME_LENGTH_MAX = 63;

/** The options, and `usual` for those that are not given. */
export function placeOf(
  { options, flags }: ManagedLine,
  usual: { readonly [Name in keyof MemberPlace]?: MemberPlace[Name] | undefined } = {},
): MemberPlace {
  const address =
    options['address']?.replace(/^\[(.*)\]$/, '$1').toLowerCase() ?? usual.address ?? machineAddress();
  if (!isHost(address) || /^(0\.0\.0\.0|::)$/.test(address))
    invalid(
      { text: address, origin: '--address' },
      'it must be the IP address or host name at which others reach this machine, without scheme and port',
    );
  const port = { text: options['base-port'] ?? String(usual.basePort ?? BASE_PORT), origin: '--base-port' };
  const basePort = countOf(port, 1, 2 ** 16 - PORT_COUNT);
  const given = flags.get('name');
  if (given?.slip !== undefined) refuse(given.slip);
  const name = given?.text ?? usual.name ?? nameAt(address, basePort);
  if (!/^\w[\w.-]*$/.test(name) || name.length > NAME_LENGTH_MAX)
    invalid(
      { text: name, origin: given?.origin ?? '--name' },
      `it must have at most ${NAME_LENGTH_MAX} letters, digits, dots and hyphens`,
    );
  return { name, address, basePort };
}

/** Not the host name: cloned machines share it, and a machine that joins replaces a dead member of its name. */
function nameAt(address: string, basePort: number): string {
  return `m-${address.replace(/\W+/g, '-').slice(0, 55)}${basePort === BASE_PORT ? '' : `-${basePort}`}`;
}

function machineAddress(): string {
  const routed = defaultHost();
  if (routed !== undefined) return routed;
  const all = Object.values(knownInterfaces())
    .flat()
    .flatMap((one) => (one?.family === 'IPv4' && !one.internal ? one.address : []));
  if (all.length > 1) refuse(`this machine has the addresses ${all.join(', ')}. Choose one with --address.`);
  return all[0] ?? '127.0.0.1';
}
