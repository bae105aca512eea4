/** Reads `--client-cert-ports`. */
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { invalid, listOf } from '../../base/flags/flag-values.ts';
import { CAPABILITIES } from '../../capabilities/list.ts';
import type { CertificatePorts, ClientTls } from '../../host/port-tls.ts';
import { FLAGS, type WorkingFlagName } from './flags.ts';

interface PortSources {
  readonly flagValue: (name: WorkingFlagName) => GivenValue;
  readonly warn: (message: string) => void;
}

const PORTS = new Map([
  ...CAPABILITIES.flatMap(({ clientCertificates = {} }) => Object.entries(clientCertificates)),
  ['dashboard', 'unusual'],
]);

export function certificatePorts(
  tls: TlsConfig | undefined,
  sources: PortSources,
): Pick<ClientTls, 'certificatePorts'> {
  const given = sources.flagValue('client-cert-ports');
  if (given.text === '') {
    if (tls?.requiresCertificate) warnOfLockedPorts(sources);
    return {};
  }
  const ports = portsOf(given);
  if (!tls?.requiresCertificate)
    refuse(
      `${given.origin} needs an authority to verify certificates with: give --trusted-ca-file, --cert-file and --key-file`,
    );
  return { certificatePorts: ports };
}

/** Refuses every slip, because a port that is left out is open. */
function portsOf(given: GivenValue): CertificatePorts {
  const ports: Record<string, CertificatePorts[string]> = {};
  for (const item of listOf(given)) {
    const word = item.trim().toLowerCase();
    const name = word.replace(/:optional$/, '');
    if (!PORTS.has(name))
      invalid(
        given,
        `"${word}" must be NAME or NAME:optional, and the names are ${[...PORTS.keys()].join(', ')}`,
      );
    if (name in ports) invalid(given, `it names ${name} twice`);
    ports[name] = name === word ? 'required' : 'optional';
  }
  return ports;
}

function warnOfLockedPorts({ flagValue, warn }: PortSources): void {
  const isEncrypted = (port: string): boolean =>
    (Object.keys(FLAGS) as WorkingFlagName[]).some(
      (flag) => flag.startsWith(`listen-${port}-`) && /\b(https|tls|unixs):\/\//.test(flagValue(flag).text),
    );
  const names = [...PORTS.keys()];
  const locked = names.filter((name) => PORTS.get(name) === 'unusual' && isEncrypted(name));
  const usual = names.filter((name) => PORTS.get(name) === 'usual');
  if (locked.length > 0)
    warn(
      `every encrypted port requires a client certificate, which locks out most clients of ${locked.join(', ')}: name the ports that should require one, as in --client-cert-ports=${usual.join()}`,
    );
}
