/** Sends changes of the catalogue to the log, and tells clients why one was refused. */
import { type CatalogueStep, catalogueModule, type StepFailure } from '@synod/coordination';
import type { ConsulCall } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { refusalError } from '../calls/refusal-error.ts';

/** @throws ConsulError */
export async function changeCatalogue(call: ConsulCall, steps: readonly CatalogueStep[]): Promise<void> {
  const result = await call.submit(catalogueModule, { module: 'catalogue', kind: 'change', steps });
  if (result.kind === 'failure') throw refusalError(result.reason.code);
  if (result.kind === 'catalogueRefused') throw new ConsulError(500, textOf(result.reason));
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
