/** The flags of the discovery service, which tells a member without data who else founds its cluster. */

import { resolve } from 'node:path';
import { type Endpoint, parseEndpoint } from '@synod/client/endpoint.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { booleanOf, durationMsOf, listOf } from '../../base/flags/flag-values.ts';
import type { DiscoveryConfig } from '../../host/member-config.ts';
import type { WorkingFlagName } from './flags.ts';

/** Undefined without a discovery service. @throws ConfigFailure */
export function discoveryService(
  flagValue: (name: WorkingFlagName) => GivenValue,
  workingDirectory: string,
): DiscoveryConfig | undefined {
  const text = (name: WorkingFlagName): string => flagValue(name).text;
  const path = (name: WorkingFlagName): string | undefined =>
    text(name) === '' ? undefined : resolve(workingDirectory, text(name));
  const token = text('discovery-token');
  if ((token === '') !== (text('discovery-endpoints') === ''))
    refuse('both --discovery-token and --discovery-endpoints must be set');
  // Check all flags, even if there is no discovery service.
  const isVerified = !booleanOf(flagValue('discovery-insecure-skip-tls-verify'));
  const isPlainByDefault = booleanOf(flagValue('discovery-insecure-transport'));
  const paces = {
    dialTimeoutMs: durationMsOf(flagValue('discovery-dial-timeout')),
    requestTimeoutMs: durationMsOf(flagValue('discovery-request-timeout')),
    keepaliveTimeMs: durationMsOf(flagValue('discovery-keepalive-time')),
    keepaliveTimeoutMs: durationMsOf(flagValue('discovery-keepalive-timeout')),
  };
  const [authoritiesFile, certificateFile, keyFile] = [
    path('discovery-cacert'),
    path('discovery-cert'),
    path('discovery-key'),
  ];
  if ((certificateFile === undefined) !== (keyFile === undefined))
    refuse(
      `KeyFile and CertFile must both be present[key: ${keyFile ?? ''}, cert: ${certificateFile ?? ''}]: give --discovery-cert and --discovery-key`,
    );
  if (token === '') return undefined;
  const certificate =
    certificateFile === undefined || keyFile === undefined ? undefined : { certificateFile, keyFile };
  return {
    token,
    endpoints: endpointsOf(flagValue('discovery-endpoints')),
    ...paces,
    user:
      text('discovery-user') === ''
        ? undefined
        : { name: text('discovery-user'), password: text('discovery-password') },
    tls: {
      ...(authoritiesFile === undefined ? {} : { authoritiesFile }),
      ...(certificate === undefined ? {} : { certificate }),
      isVerified,
      isSecureByDefault:
        !isPlainByDefault || !isVerified || authoritiesFile !== undefined || certificate !== undefined,
    },
  };
}

function endpointsOf(given: GivenValue): Endpoint[] {
  return listOf(given).map((text) => {
    if (text === '') refuse('--discovery-endpoints must not contain empty endpoints');
    const endpoint = parseEndpoint(text);
    if (endpoint === undefined)
      refuse(
        `invalid value "${given.text}" for ${given.origin}: "${text}" must be HOST:PORT, optionally with http:// or https:// in front`,
      );
    return endpoint;
  });
}
