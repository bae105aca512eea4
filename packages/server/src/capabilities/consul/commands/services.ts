/** `synod services` and `synod check-health`: what the catalogue says about services, for people and for scripts. */

import { type TlsFiles, ToolDialer } from '../../../services/imports/copying/tool-dialer.ts';
import { CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { alignedText } from '../../../terminal/process/help-layout.ts';
import { sayOnStderr } from '../../../terminal/process/say-on-stderr.ts';
import { ConsulHttp, consulPlaceOf } from './consul-http.ts';

export interface ServicesOptions extends TlsFiles {
  /** HOST:PORT or URL at which a member serves Consul's clients. */
  readonly address?: string;
  readonly token?: string;
}

interface Check {
  readonly Name: string;
  readonly Status: string;
  readonly Output: string;
}

interface Instance {
  readonly Node: { readonly Node: string; readonly Address: string };
  readonly Service: {
    readonly ID: string;
    readonly Address: string;
    readonly Port?: number;
    readonly Tags: readonly string[];
  };
  readonly Checks: readonly Check[];
}

const STATUSES = ['passing', 'warning', 'critical'];

/** Lists all services, or the instances of one. @returns the exit code */
export function listServices(name: string | undefined, options: ServicesOptions): Promise<number> {
  return withServer('services', options, async (server) => {
    if (name !== undefined) {
      const instances = await instancesOf(server, name);
      if (instances.length === 0) throw new CommandFailure(EXIT_FAILED, `there is no service ${name}`);
      show(instances.map((one) => [placeOf(one), statusOf(one), one.Node.Node, one.Service.Tags.join(',')]));
      return EXIT_OK;
    }
    const names = Object.keys((await server.get('/v1/catalog/services')) as object);
    const rows: string[][] = [];
    for (const one of names) {
      const instances = await instancesOf(server, one);
      const healthy = instances.filter((instance) => statusOf(instance) !== 'critical').length;
      rows.push([one, `${healthy} of ${instances.length} healthy`]);
    }
    show(rows);
    return EXIT_OK;
  });
}

/** Prints what is wrong with a service. Fails unless at least one instance is healthy. @returns the exit code */
export function checkHealth(name: string, options: ServicesOptions): Promise<number> {
  return withServer('check-health', options, async (server) => {
    const instances = await instancesOf(server, name);
    const healthy = instances.filter((one) => statusOf(one) !== 'critical').length;
    process.stdout.write(`${name}: ${healthy} of ${instances.length} healthy\n`);
    show(
      instances.flatMap((one) =>
        one.Checks.filter(({ Status }) => Status !== 'passing').map((check) => [
          placeOf(one),
          check.Status,
          check.Name,
          check.Output.trim().split('\n')[0] ?? '',
        ]),
      ),
    );
    return healthy > 0 ? EXIT_OK : EXIT_FAILED;
  });
}

async function withServer(
  command: string,
  options: ServicesOptions,
  act: (server: ConsulHttp) => Promise<number>,
): Promise<number> {
  const {
    address = '127.0.0.1:8500',
    token,
    ...files
  } = options.address === undefined ? { ...sourced(), ...options } : options;
  try {
    return await act(new ConsulHttp(new ToolDialer(consulPlaceOf(address, '--address'), files), token));
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    sayOnStderr(`synod ${command}: ${error.message}`);
    return error.exitCode;
  }
}

/** What a file of credentials has set. Without one, these variables may be meant for another Consul. */
function sourced(): ServicesOptions {
  const { SYNOD_CACERT: cacert, CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: token } = process.env;
  if (!cacert || !address || !token) return {};
  return { address, token, ...(address.startsWith('https:') && { cacert }) };
}

async function instancesOf(server: ConsulHttp, name: string): Promise<readonly Instance[]> {
  return ((await server.get(`/v1/health/service/${encodeURIComponent(name)}`)) ?? []) as readonly Instance[];
}

function statusOf({ Checks }: Instance): string {
  return STATUSES[Math.max(0, ...Checks.map(({ Status }) => STATUSES.indexOf(Status)))]!;
}

function placeOf({ Node, Service }: Instance): string {
  const host = Service.Address || Node.Address;
  return `${host.includes(':') ? `[${host}]` : host}:${Service.Port ?? 0}`;
}

function show(rows: readonly (readonly string[])[]): void {
  process.stdout.write(alignedText(rows));
}
