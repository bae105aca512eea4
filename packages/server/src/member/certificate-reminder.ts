/** Logs every hour what `synod health` would say about this member's certificates. */
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { Host } from '../host/host.ts';
import { certificateFindings } from '../services/health/certificate-findings.ts';

const INTERVAL_MS = 3_600_000;

/** Checks now, and then at an interval. @returns a function that stops it */
export function remindOfCertificates(
  configs: readonly (TlsConfig | undefined)[],
  { log, tasks }: Pick<Host, 'log' | 'tasks'>,
): void {
  const check = (): void => {
    for (const { problem, remedy } of certificateFindings(configs, Date.now()))
      log.warn(`${problem[0]!.toLowerCase()}${problem.slice(1)} ${remedy}`);
  };
  check();
  tasks.every('check the expiry of its certificates', INTERVAL_MS, check);
}
