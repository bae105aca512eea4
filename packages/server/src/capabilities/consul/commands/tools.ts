/** The options and help of the commands that talk to Consul's HTTP API. */

import { type Command, Option } from 'commander';
import { addImportOptions, addTlsOptions } from '../../../services/imports/copying/import-options.ts';
import { addAgent } from './agent-options.ts';
import type { ImportConsulOptions } from './import-consul.ts';
import type { ServicesOptions } from './services.ts';

const IMPORT_CONSUL_HELP_END = `
The command makes the target equal to the source: keys with values, flags and indexes, and without
--prefix the external nodes (those without an agent). It deletes what an earlier import has brought
and the source no longer has. It exits with 0 only if a comparison finds no difference.
docs/use/consul.md has the steps of a migration.

Examples:
  synod import-consul consul1.example:8500 127.0.0.1:8500 --follow
  synod import-consul https://consul1.example:8501 127.0.0.1:8500 --source-cacert ca.pem
`;

export function addTools(program: Command): void {
  addAgent(program);
  addImportConsul(program);
  addServices(program);
}

function addImportConsul(program: Command): void {
  const command = program
    .command('import-consul')
    .description('copy the keys and services of a running Consul into a cluster')
    .showHelpAfterError("See 'synod import-consul --help'.")
    .argument('<source>', 'HOST:PORT or URL of a Consul agent')
    .argument('<target>', 'HOST:PORT or URL at which a member serves Consul’s clients')
    .option('--prefix <text>', 'only keys that begin like this', '')
    .addOption(
      new Option('--catalog <nodes>', 'nodes to copy with their services').choices([
        'external',
        'all',
        'none',
      ]),
    )
    .option('--source-token <token>', 'token for the source')
    .option('--target-token <token>', 'token with the root role for the target, such as root:PASSWORD');
  addImportOptions(command)
    .addHelpText('after', IMPORT_CONSUL_HELP_END)
    .action(async (source: string, target: string, options: ImportConsulOptions) => {
      const { importConsul } = await import('./import-consul.ts');
      process.exitCode = await importConsul(source, target, options);
    });
}

function addServices(program: Command): void {
  const command = (name: string, description: string): Command =>
    addTlsOptions(program.command(name), '--', 'the member')
      .description(description)
      .showHelpAfterError(`See 'synod ${name} --help'.`)
      .option(
        '--address <place>',
        'HOST:PORT or URL at which a member serves Consul’s clients (default: that of a sourced file of credentials, or 127.0.0.1:8500)',
      )
      .option('--token <token>', 'who asks, such as USER:PASSWORD');
  command('services', 'list the services of the catalogue, or the instances of one')
    .argument('[name]', 'a service')
    .addHelpText('after', '\nExamples:\n  synod services\n  synod services web --address 127.0.0.1:2382')
    .action(async (name: string | undefined, options: ServicesOptions) => {
      const { listServices } = await import('./services.ts');
      process.exitCode = await listServices(name, options);
    });
  command('check-health', 'say what is wrong with a service; fails if no instance is healthy')
    .argument('<name>', 'a service')
    .addHelpText('after', '\nExamples:\n  synod check-health web && ./deploy.sh')
    .action(async (name: string, options: ServicesOptions) => {
      const { checkHealth } = await import('./services.ts');
      process.exitCode = await checkHealth(name, options);
    });
}
