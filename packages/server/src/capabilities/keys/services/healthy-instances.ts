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
import type { GuardedName } from '@synod/coordination';
import {
  type Caller,
  type Catalogue,
  catalogueModule,
  MEMBER_CALLER,
  serviceTopic,
} from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { inSteps, type OwnCall, OwnCallError, StaleCaller } from '../../../host/own-calls.ts';
import { isServiceFailure, read } from '../../../host/service-calls.ts';

/** A waiting call looks this often whether rights have changed, the member stops, or it has lost its leader. */
const LOOK_EVERY_MS = 1_000;
const INSTANCES_A_STEP = 256;

export async function healthyInstances(
  service: CoordinationService,
  { name, known }: HealthyQuestion,
  { caller, client }: OwnCall,
  stopping: AbortSignal,
): Promise<HealthyAnswer> {
  const endMs = performance.now() + HEALTHY_WAIT_MS;
  let last: { readonly state: string; readonly answer: HealthyAnswer } | undefined;
  for (let isFirst = true; ; isFirst = false) {
    const changed = Promise.withResolvers<void>();
    if (!isFirst) await client?.work?.turn();
    const found = await read(service, catalogueModule, isFirst, (catalogue) => {
      const state = `${catalogue.serviceIndex(name)} ${service.authEnabled} ${service.authRevision}`;
      const steps =
        state === last?.state
          ? undefined
          : instancesIn(catalogue, name, service.authEnabled ? caller : MEMBER_CALLER);
      // The first step opens the view, so it must be taken here.
      const instances = steps && inSteps(steps, client);
      return { state, instances, stopWaiting: catalogue.waiters.wait([serviceTopic(name)], changed.resolve) };
    });
    if (isServiceFailure(found))
      throw new OwnCallError(STATUS.unavailable, `the catalogue cannot be read: ${found.code}`);
    const { state, stopWaiting } = found;
    const instances = await found.instances?.catch((error) => {
      stopWaiting();
      throw error;
    });
    if (instances !== undefined)
      last = {
        state,
        answer: {
          version: createHash('sha256').update(JSON.stringify(instances)).digest('base64'),
          instances,
        },
      };
    const isOver = performance.now() >= endMs || client?.isGone === true || !service.hasLeader;
    if (last!.answer.version !== known || isOver || stopping.aborted) {
      stopWaiting();
      return last!.answer;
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
function* instancesIn(
  catalogue: Catalogue,
  name: string,
  caller: Caller | undefined,
): Generator<void, ListedInstance[]> {
  const may = (guarded: GuardedName): boolean => {
    const refusal = catalogue.rights.refusalOfNames(caller, [guarded], 'read');
    if (refusal?.code === 'authRevisionOld') throw new StaleCaller();
    return refusal === undefined;
  };
  if (!may({ kind: 'service', name })) return [];
  const view = catalogue.view();
  const instances: ListedInstance[] = [];
  let count = 0;
  try {
    for (const { facts } of yield* view.instancesOf(name)) {
      if (++count % INSTANCES_A_STEP === 0) yield;
      const { node, id, address, port, meta = [] } = facts;
      const checks = [...view.checksOf(node, ''), ...view.checksOf(node, id)];
      if (isCopyOfKey(facts) || checks.some((check) => check.facts.status === 'critical')) continue;
      if (!may({ kind: 'node', name: node })) continue;
      const metadata = Object.fromEntries(meta.map((pair) => [pair.name, pair.value]));
      const host = address || view.node(node)!.facts.address;
      instances.push({ address: addressOfInstance(host, port), ...(meta.length > 0 ? { metadata } : {}) });
    }
    return instances;
  } finally {
    view.close();
  }
}
