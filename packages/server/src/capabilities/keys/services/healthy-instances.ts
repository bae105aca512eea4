/** Synod's own call `services healthy`: tells the SDK of the instances that Consul's clients have registered. */
import { createHash } from 'node:crypto';
import {
  addressOfInstance,
  HEALTHY_WAIT_MS,
  type HealthyAnswer,
  type HealthyQuestion,
  isCopyOfKey,
  type ListedInstance,
} from '@synod/client/service-records.ts';
import {
  type Caller,
  type Catalogue,
  catalogueModule,
  MEMBER_CALLER,
  serviceTopic,
} from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { type OwnCall, OwnCallError, StaleCaller } from '../../../host/own-calls.ts';
import { isServiceFailure, read } from '../../../host/service-calls.ts';

/** A waiting call looks this often whether rights have changed, the member stops, or it has lost its leader. */
const LOOK_EVERY_MS = 1_000;

export async function healthyInstances(
  service: CoordinationService,
  { name, known }: HealthyQuestion,
  { caller, client }: OwnCall,
  stopping: AbortSignal,
): Promise<HealthyAnswer> {
  const endMs = performance.now() + HEALTHY_WAIT_MS;
  for (let isFirst = true; ; isFirst = false) {
    const changed = Promise.withResolvers<void>();
    const found = await read(service, catalogueModule, isFirst, (catalogue) => ({
      instances: instancesIn(catalogue, name, service.authEnabled ? caller : MEMBER_CALLER),
      stopWaiting: catalogue.waiters.wait([serviceTopic(name)], changed.resolve),
    }));
    if (isServiceFailure(found))
      throw new OwnCallError(STATUS.unavailable, `the catalogue cannot be read: ${found.code}`);
    const { instances, stopWaiting } = found;
    const version = createHash('sha256').update(JSON.stringify(instances)).digest('base64');
    const isOver = performance.now() >= endMs || client?.isGone === true || !service.hasLeader;
    if (version !== known || isOver || stopping.aborted) {
      stopWaiting();
      return { version, instances };
    }
    const wake = (): void => changed.resolve();
    const timer = setTimeout(wake, Math.min(LOOK_EVERY_MS, endMs - performance.now()));
    stopping.addEventListener('abort', wake);
    await changed.promise;
    stopping.removeEventListener('abort', wake);
    clearTimeout(timer);
    stopWaiting();
  }
}

/** As in DNS: no check is critical, and the caller may read the service and the node. */
function instancesIn(catalogue: Catalogue, name: string, caller: Caller | undefined): ListedInstance[] {
  const refusal = catalogue.rights.refusalOfNames(caller, [{ kind: 'service', name }], 'read');
  if (refusal?.code === 'authRevisionOld') throw new StaleCaller();
  if (refusal !== undefined) return [];
  return catalogue.instancesOf(name).flatMap(({ facts }) => {
    const { node, id, address, port, meta = [] } = facts;
    const checks = [...catalogue.checksOf(node, ''), ...catalogue.checksOf(node, id)];
    if (isCopyOfKey(facts) || checks.some((check) => check.facts.status === 'critical')) return [];
    if (catalogue.rights.refusalOfNames(caller, [{ kind: 'node', name: node }], 'read') !== undefined)
      return [];
    const metadata = Object.fromEntries(meta.map((pair) => [pair.name, pair.value]));
    const host = address || catalogue.node(node)!.facts.address;
    return [{ address: addressOfInstance(host, port), ...(meta.length > 0 ? { metadata } : {}) }];
  });
}
