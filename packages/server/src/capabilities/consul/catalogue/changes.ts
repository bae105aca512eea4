/** Sends changes of the catalogue to the log, and tells clients why one was refused. */
import {
  type CatalogueStep,
  type CheckRenewal,
  type CheckRenewalAnswer,
  type CheckReport,
  catalogueModule,
  decodeCheckRenewalAnswer,
  encodeCheckRenewal,
  type StepFailure,
} from '@synod/coordination';
import type { LeaderToldAnswer } from '@synod/coordination/service/service-api.ts';
import { type ConsulCall, promised } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { refusalError } from '../calls/refusal-error.ts';

/** @throws ConsulError */
export async function changeCatalogue(call: ConsulCall, steps: readonly CatalogueStep[]): Promise<void> {
  const result = await call.submit(catalogueModule, { module: 'catalogue', kind: 'change', steps });
  if (result.kind === 'failure') throw refusalError(result.reason.code);
  if (result.kind === 'catalogueRefused') throw new ConsulError(500, textOf(result.reason));
}

/** Starts a check's TTL again at the leader's clock, without an entry in the log. */
export async function renewCheck(
  { service }: ConsulCall,
  renewal: CheckRenewal,
): Promise<CheckRenewalAnswer> {
  const told = await promised<LeaderToldAnswer>((completion) =>
    service.tellLeader(catalogueModule, encodeCheckRenewal(renewal), completion),
  );
  return decodeCheckRenewalAnswer(told.content);
}

export async function reportChecks(call: ConsulCall, reports: readonly CheckReport[]): Promise<void> {
  const result = await call.submit(catalogueModule, {
    module: 'catalogue',
    kind: 'report',
    assignment: 0,
    reports,
  });
  if (result.kind === 'failure') throw refusalError(result.reason.code);
}

export function textOf(failure: StepFailure): string {
  switch (failure.code) {
    case 'nodeNotFound':
      return `Missing node registration (${failure.node})`;
    case 'serviceNotFound':
      return `Missing service registration (${failure.id} on ${failure.node})`;
    case 'indexStale':
      return 'index is stale';
  }
}
