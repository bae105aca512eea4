/** Runs state modules in a group: a store, a state machine and a service of the same kind as those of group 0. */

import { EventEmitter, once } from 'node:events';
import {
  AgreedTransport,
  BASE_MODULES,
  ConnectedOutputs,
  CoordinationMachine,
  CoordinationMember,
  callsWithoutState,
  MEMBER_CALLER,
  NO_CORRUPTION_CHECKS,
  NOTHING_MEASURED,
  StateModules,
} from '@synod/coordination';
import { StoreShrinker } from '../../base/disk/store-shrinker.ts';
import { forgetAwaitedState, isStateAwaited } from '../storage/replaced-state.ts';
import type { ClusterAccess, GroupParts } from './group-parts.ts';
import type { GroupState, GroupStateOptions } from './groups-api.ts';
import { driverOf, type GroupDriver, type HostedGroup } from './hosted-group.ts';
import { inTurns } from './in-turns.ts';
import { StateCheck } from './state-check.ts';

export async function openStateGroup(
  group: HostedGroup,
  options: GroupStateOptions,
  around: GroupParts,
): Promise<GroupState> {
  const { name, directory, transport, signal } = group;
  group.needsMember = options.needsMember;
  group.haveLastCopy = options.haveLastCopy;
  const backend = await inTurns(around.openBackend(directory), signal);
  group.atClose(() => backend.close());
  group.atClose(around.disk.expect(() => backend.pendingBytes));
  const modules = new StateModules([...BASE_MODULES, ...options.modules]);
  const outputs = new ConnectedOutputs();
  const check = around.stateChecks && new StateCheck(name, around.stateChecks, group);
  const observed = check && { observer: check };
  const machine = await inTurns(
    CoordinationMachine.open({ backend, outputs, modules, founders: [], ...observed }),
    signal,
  );
  const awaitsState = isStateAwaited(directory) && machine.appliedIndex === 0;
  const agreedTransport = new AgreedTransport(transport);
  const events = new EventEmitter();
  const replica = await group.open(
    {
      name,
      machine,
      awaitsState,
      stateBytes: () => backend.sizes().usedBytes,
      trimming: options.trimming ?? {},
      observe: ({ kind }) => events.emit(kind),
    },
    agreedTransport,
  );
  const { voterReports } = around.cluster;
  group.atClose(voterReports.measure(replica));
  if (awaitsState) {
    const hear = callsWithoutState(modules.version, (to, bytes) => transport.send(to, 'call', bytes));
    group.run(driverOf(replica, hear));
    await once(events, 'stateRegained', { signal }).finally(voterReports.hinder('awaitsState'));
  }
  if (isStateAwaited(directory)) forgetAwaitedState(directory);
  const versionMax = (): number => modules.versionAt(around.cluster.machine.clusterVersion);
  const member = new CoordinationMember({
    ...around.settings,
    replica,
    machine,
    backend,
    transport,
    agreedTransport,
    voterReports,
    versionMax,
    admitToDisk: (bytes) => around.disk.admit(name, bytes, true),
    autoCompaction: undefined,
    corruptionChecks: NO_CORRUPTION_CHECKS,
    ...options.ownSettings,
    measurements: NOTHING_MEASURED,
    membersChanged() {},
    observe: around.reportMember(name, group.log, group.failed),
  });
  outputs.connect(member);
  group.member = member;
  group.check = check;
  check?.begin(member);
  events.on('roleChanged', () => member.roleChanged());
  group.run(memberDriver(member, around.cluster));
  const shrinker = new StoreShrinker(backend, group.log);
  group.atTick = () => {
    shrinker.tick(around.disk.figures(name));
    check?.tick();
  };
  member.begin();
  group.state = { service: member.service, machine };
  // All members understand the version of group 0, so a new group need not wait for one that is down. With this entry
  // applied, the member also has everything that was committed before.
  await group.insist(member.service, { module: 'versions', kind: 'raise', version: versionMax() });
  if (around.stateChecks?.atStart) await check?.latest;
  const { service, simpleTokens } = member;
  const setQuota = (bytes: number): void => {
    member.space.storeBytesMax = bytes;
  };
  return { service, machine, simpleTokens, setQuota, closing: signal };
}

function memberDriver(member: CoordinationMember, cluster: ClusterAccess): GroupDriver {
  return {
    tick() {
      member.tick();
      if (member.knownLeader === member.service.memberId) clearAlarmsOfRemoved(member, cluster);
    },
    receive: (from, lane, bytes) => member.receive(from, lane, bytes),
    peerUnreachable: (peer) => member.peerUnreachable(peer),
    stop: (done) => member.stop(done),
  };
}

/** A member clears its own alarm when it has space again. A removed one never will. */
function clearAlarmsOfRemoved({ machine, service }: CoordinationMember, cluster: ClusterAccess): void {
  for (const alarm of machine.alarms())
    if (cluster.machine.directory.standing(alarm.member) === 'gone')
      service.submit({ module: 'alarms', kind: 'clear', alarm }, { complete: () => {} }, MEMBER_CALLER);
}
