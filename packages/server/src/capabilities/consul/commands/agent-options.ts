/** The options and help of `synod agent`. */

import { type Command, InvalidArgumentError } from 'commander';
import { pathWithHome, usualDirectory } from '../../../base/flags/home-path.ts';
import { exitServer } from '../../../terminal/process/stop-asked.ts';
import { DNS_FLAGS } from '../dns/dns-flags.ts';
import type { AgentCommandOptions } from './run-agent.ts';

const HELP_END = `
The first start needs a token from 'synod token create --role agent': as the argument, in
--token-file or in SYNOD_TOKEN. A port may be "off". SIGHUP reads the files again.
Of Consul's other settings in the files, node_name, advertise_addr and node_meta count.
docs/use/consul-agent.md has more.

Examples:
  synod agent TOKEN --config-dir /etc/consul.d
  synod agent --config-dir /etc/consul.d --postgres-port off
`;

export function addAgent(program: Command): void {
  const paths = (path: string, earlier: readonly string[] = []): string[] => [...earlier, pathWithHome(path)];
  const command = program
    .command('agent')
    .description('be the Consul agent of an application host, and pass its clients on to the cluster')
    .showHelpAfterError("See 'synod agent --help'.")
    .argument('[token]', 'a join token for agents')
    .option('--token-file <file>', 'read the token from this file', pathWithHome)
    .option('--name <name>', 'name of this host’s node (default: the host name)')
    .option(
      '--address <host>',
      'where others reach this host (default: its address on the way to the members)',
    )
    .option(
      '--data-dir <directory>',
      'holds the credential and the registrations',
      pathWithHome,
      usualDirectory('agent'),
    )
    .option(
      '--config-dir <directory>',
      'read services and checks from its .json and .hcl files; may be repeated',
      paths,
    )
    .option('--config-file <file>', 'read them from this file; may be repeated', paths)
    .option('--validate', 'only check the flags and these files')
    .option('--enable-local-script-checks', 'let checks in these files run programs')
    .option(
      '--consul-check-targets <list>',
      'addresses and ranges that checks may connect to',
      'network,127.0.0.0/8,::1,0.0.0.0,::',
    )
    .option('--listen <host>', 'address of all ports; whoever reaches it has the agent’s rights', '127.0.0.1')
    .option('--host-whitelist <names>', 'host names for HTTP besides localhost')
    .option('--http-port <port>', 'for Consul’s HTTP API (default: 8500)', portOf)
    .option('--dns-port <port>', 'for DNS over UDP and TCP (default: 8600)', portOf)
    .option('--etcd-port <port>', 'for etcd’s clients (default: 2379)', portOf)
    .option('--postgres-port <port>', 'for PostgreSQL’s clients (default: 5432)', portOf)
    .option('--sqs-port <port>', 'for SQS and SNS clients (default: 8586)', portOf)
    .option('--s3-port <port>', 'for S3 clients (default: 8587)', portOf)
    .option('--webdav-port <port>', 'for WebDAV clients (default: 8588)', portOf)
    .addHelpText('after', HELP_END)
    .action(async (token: string | undefined, options: AgentCommandOptions) => {
      // V8 would take more memory for young objects than the whole agent needs.
      const { restartWith } = await import('../../../terminal/process/runtime-settings.ts');
      restartWith({ flags: ['--max-semi-space-size=1'], environment: {} });
      const { runAgent } = await import('./run-agent.ts');
      // Signal handlers and the connections of clients would keep the process alive.
      exitServer(await runAgent(token, options, (flags) => void command.parseOptions(flags)));
    });
  for (const [name, { kind, help, default: given }] of Object.entries(DNS_FLAGS))
    if (name.startsWith('dns-'))
      command.option(kind === 'boolean' ? `--${name}` : `--${name} <${kind}>`, help, given || undefined);
}

function portOf(text: string): number | 'off' {
  if (text === 'off') return text;
  if (!/^\d+$/.test(text) || Number(text) > 65_535)
    throw new InvalidArgumentError('It must be a port, or "off".');
  return Number(text);
}
