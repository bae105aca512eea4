/** The ports of the code that operates the cluster, on Node. */

import { memberId } from '@synod/consensus';
import type { CoordinationMember } from '@synod/coordination';
import type { MemberCopies } from '@synod/coordination/control/copy-facts.ts';
import type { ControlPorts } from '@synod/coordination/control/ports.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import type { PeerTransport } from '@synod/runtime/transport/peer-transport.ts';
import type { DiskFloor } from '../../base/disk/disk-floor.ts';
import { NEAR_FACTOR } from '../../base/disk/limits.ts';
import { releaseVersion } from '../../base/release/release-version.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';

export interface ControlParts {
  readonly host: Host;
  readonly cluster: CoordinationMember;
  readonly copies: MemberCopies;
  readonly transport: PeerTransport;
  readonly disk: DiskFloor;
  readonly capabilities: () => ReadonlyMap<string, RunningCapability>;
  readonly trialLeftMs: () => number;
}

export function controlPorts({
  host,
  cluster,
  copies,
  transport,
  disk,
  capabilities,
  trialLeftMs,
}: ControlParts): ControlPorts {
  const { config, members, log, reaches } = host;
  return {
    ...NODE_RUNTIME,
    cluster,
    copies,
    members,
    log,
    reaches,
    zone: config.zone,
    isWitness: config.isWitness === true,
    tickMs: config.heartbeatMs,
    electionTimeoutMs: config.electionTimeoutMs,
    roundTripMs: (member) => transport.roundTrip(memberId(member))?.smoothedMs,
    isDiskNearFloor: () =>
      disk.ownFigures.some(({ freeBytes, floorBytes }) => freeBytes < NEAR_FACTOR * floorBytes),
    describe: async (triesWrites) => ({
      release: releaseVersion(),
      trial: {
        version: cluster.machine.modules.version,
        leftMs: Number.isFinite(trialLeftMs()) ? trialLeftMs() : undefined,
      },
      capabilities: config.isWitness ? [] : [...capabilities().keys()],
      unserved: await unservedOf(capabilities()),
      flags: config.sharedFlags ?? {},
      findings: await (await import('../health/own-findings.ts')).ownFindings(host, triesWrites),
      refusals: transport.recentRefusals,
    }),
  };
}

async function unservedOf(capabilities: ReadonlyMap<string, RunningCapability>): Promise<string[]> {
  const names = [...capabilities].map(async ([name, running]) =>
    (await running.isServed?.()) === false ? name : [],
  );
  return (await Promise.all(names)).flat();
}
