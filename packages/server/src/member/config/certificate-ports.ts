/** Reads `--client-cert-ports`. */

import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { invalid, listOf } from '../../base/flags/flag-values.ts';
import type { Capability } from '../../host/contract/capability.ts';
import type { CertificatePorts, ClientTls } from '../../host/port-tls.ts';
import { flagsWith, type WorkingFlagName } from './flags.ts';

interface PortSources {
  readonly capabilities: readonly Capability[];
  readonly flagValue: (name: WorkingFlagName) => GivenValue;
  readonly warn: (message: string) => void;
}

/** For each port that can have TLS: whether its clients usually can show a certificate. */
export function clientHabits(capabilities: readonly Capability[]): ReadonlyMap<string, 'usual' | 'unusual'> {
  return new Map([
    ...capabilities.flatMap(({ clientCertificates = {} }) => Object.entries(clientCertificates)),
    ['dashboard', 'unusual'],
  ]);
}

export function certificatePorts(
  tls: TlsConfig | undefined,
  sources: PortSources,
): Pick<ClientTls, 'certificatePorts'> {
  const given = sources.flagValue('client-cert-ports');
  if (given.text === '') {
    if (tls?.requiresCertificate) warnOfLockedPorts(sources);
    return {};
  }
  const ports = portsOf(given, clientHabits(sources.capabilities));
  if (!tls?.requiresCertificate)
    refuse(
      `${given.origin} needs an authority to verify certificates with: give --trusted-ca-file, --cert-file and --key-file`,
    );
  return { certificatePorts: ports };
}

/** Refuses every slip, because a port that is left out is open. */
function portsOf(given: GivenValue, known: ReadonlyMap<string, string>): CertificatePorts {
  const ports: Record<string, CertificatePorts[string]> = {};
  for (const item of listOf(given)) {
    const word = item.trim().toLowerCase();
    const name = word.replace(/:optional$/, '');
    if (!known.has(name))
      invalid(
        given,
        `"${word}" must be NAME or NAME:optional, and the names are ${[...known.keys()].join(', ')}`,
      );
    if (name in ports) invalid(given, `it names ${name} twice`);
    ports[name] = name === word ? 'required' : 'optional';
  }
  return ports;
}

function warnOfLockedPorts({ capabilities, flagValue, warn }: PortSources): void {
  const habits = clientHabits(capabilities);
  const isEncrypted = (port: string): boolean =>
    (Object.keys(flagsWith(capabilities)) as WorkingFlagName[]).some(
      (flag) => flag.startsWith(`listen-${port}-`) && /\b(https|tls|unixs):\/\//.test(flagValue(flag).text),
    );
  const names = [...habits.keys()];
  const locked = names.filter((name) => habits.get(name) === 'unusual' && isEncrypted(name));
  const usual = names.filter((name) => habits.get(name) === 'usual');
  if (locked.length > 0)
    warn(
      `every encrypted port requires a client certificate, which locks out most clients of ${locked.join(', ')}: name the ports that should require one, as in --client-cert-ports=${usual.join()}`,
    );
}

/** The port that the command `synod` calls. */
export const CLIENT_PORT = 'etcd';
