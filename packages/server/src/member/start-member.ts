/** Starts a member or an observer: opens its storage, and settles who it is. */

import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { refuseOutdated } from '@synod/runtime/start/damage.ts';
import { hasIdentityFile } from '@synod/runtime/start/identity-file.ts';
import type { SettleOptions } from '@synod/runtime/start/settle-identity.ts';
import { settleIdentity } from '@synod/runtime/start/settle-identity.ts';
import { ConfigurationFault } from '@synod/runtime/start/start-failure.ts';
import { type RecentLog, recentLog } from '../base/log/recent-log.ts';
import { SlowRequests } from '../base/log/slow-requests.ts';
import { MemberMetrics } from '../base/metrics/member-metrics.ts';
import type { Capability } from '../host/contract/capability.ts';
import type { MemberConfig } from '../host/member-config.ts';
import { AssembledMember } from './assembled-member.ts';
import type { FeatureGates } from './config/feature-gates.ts';
import type { DiscoveryOptions } from './discover-founders.ts';
import { loadProtocols } from './load-protocols.ts';
import { auditOutput } from './open-audit.ts';
import { type MemberLife, type RepairHistory, RepairingMember } from './repairing-member.ts';
import type { MemberTuning, RunningMember } from './running-member.ts';
import { openStorage } from './storage.ts';
import { takePlaces } from './take-places.ts';

/** @param offered all capabilities of this release. The configuration says which are on. @throws StartFailure (as a rejection) */
export async function startMember(
  offered: readonly Capability[],
  config: MemberConfig,
  output: Log,
  tuning: MemberTuning = {},
): Promise<RunningMember> {
  const log = recentLog(output);
  const isFirstStart = !hasIdentityFile(config.dataDirectory);
  const member = new RepairingMember({
    config,
    log,
    tuning,
    startLife: (history) =>
      startLife(
        offered,
        history.hasStarted
          ? { ...config, forceNewCluster: false, isTryingSettings: false }
          : { ...config, isFirstStart },
        log,
        tuning,
        history,
      ),
  });
  await member.start();
  return member;
}

async function startLife(
  offered: readonly Capability[],
  config: MemberConfig,
  log: RecentLog,
  tuning: MemberTuning,
  history: RepairHistory,
): Promise<MemberLife> {
  // Before anything is written to the data directory.
  const protocols = await loadProtocols(offered, config);
  let metrics: MemberMetrics | undefined;
  const storage = openStorage(
    config,
    {
      journalTimed: (writeMs, syncMs) => metrics?.disk.journalTimed(writeMs, syncMs),
      committed: ({ milliseconds }) => metrics?.disk.committed(milliseconds),
      viewClosed: (milliseconds) => metrics?.disk.viewClosed(milliseconds),
      defragmented({ milliseconds, bytesBefore, bytesAfter }) {
        metrics?.disk.defragmented(milliseconds);
        log.info('the store gave back unused space', {
          'size-before-bytes': bytesBefore,
          'size-bytes': bytesAfter,
          'took-ms': Math.round(milliseconds),
        });
      },
    },
    await takePlaces(config),
  );
  let member: AssembledMember | undefined;
  try {
    await makeCertificates(config, log);
    // A wrong path must end the start before the member joins.
    if (config.auditLog !== undefined) auditOutput(config.auditLog, log);
    const observer = config.observe && (await import('./observer-identity.ts'));
    const identity = observer
      ? await observer.settleObserver(
          { config, log, paces: tuning.joinPaces, stopping: tuning.stopping },
          storage,
        )
      : await settleIdentity(config, storage, log, {
          joinPaces: tuning.joinPaces,
          discover: discoveryOf(config, log, { paces: tuning.discoveryPaces, signal: tuning.stopping }),
        });
    metrics = new MemberMetrics(
      { memberId: identity.memberId, features: featuresOf(config) },
      new SlowRequests(config.slowRequests, log, () => performance.now()),
    );
    member = new AssembledMember({
      config: observer?.observerConfig(config, identity) ?? config,
      protocols,
      identity,
      log,
      metrics,
      storage,
      tuning,
      history,
    });
    member.checkName();
    refuseOutdated(config.dataDirectory, config.forceNewCluster);
    await member.start();
    // If the start fails, only the reason is logged.
    for (const warning of storage.warnings) log.warn(warning);
    return member;
  } catch (error) {
    await member?.abandon();
    await storage.close();
    if (error instanceof CertificateFailure) throw new ConfigurationFault(error.message);
    throw error;
  }
}

/** The feature gates that have an effect here. */
function featuresOf({ corruptionChecks }: MemberConfig): Readonly<Record<keyof FeatureGates, boolean>> {
  return {
    InitialCorruptCheck: corruptionChecks.atStart,
    CompactHashCheck: corruptionChecks.compactionPeriodMs !== undefined,
  };
}

/** For `--auto-tls` and `--peer-auto-tls`. */
async function makeCertificates({ clientTls, peerTls }: MemberConfig, log: Log): Promise<void> {
  for (const tls of [clientTls, peerTls]) {
    if (tls?.selfSigning === undefined) continue;
    const { ensureCertificate } = await import('./automatic-certificate.ts');
    if (ensureCertificate(tls, Date.now()))
      log.warn('automatically generate certificates', { 'cert-file': tls.own.certificateFile });
  }
}

/** Loaded only when it is used, because discovery needs a whole client. */
function discoveryOf(config: MemberConfig, log: Log, options: DiscoveryOptions): SettleOptions['discover'] {
  const { discovery } = config;
  return (
    discovery &&
    (async () => (await import('./discover-founders.ts')).discoverFounders(config, discovery, log, options))
  );
}
