/** Offers imports of keys into the cluster or a namespace. Their code loads at the first call. */
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { OwnCalls } from '../host/own-calls.ts';

export function serveImports(calls: OwnCalls, service: CoordinationService): void {
  calls.auditAs('imports', { fields: /^(keys|name)$/ });
  calls.serve('imports', async (call) => (await import('./import-calls.ts')).answerImportCall(service, call));
}
