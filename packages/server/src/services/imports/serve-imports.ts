/** Offers imports of keys into the cluster or a namespace. Their code loads at the first call. */

import { ownService } from '@synod/client/own-calls.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { OwnCalls } from '../../host/own-calls.ts';
import type { KeysAnswer, KeysRequest } from './take-keys.ts';

export const IMPORT_CALLS = ownService<{ keys(request: KeysRequest): KeysAnswer }>({
  name: 'imports',
  actions: { keys: { access: 'root', audit: ['keys', 'name'], isRepeatable: true } },
});

export function serveImports(calls: OwnCalls, service: CoordinationService): void {
  calls.serve(IMPORT_CALLS, async () => {
    const { importKeys } = await import('./import-calls.ts');
    return { keys: (request, { caller }) => importKeys(service, request, caller) };
  });
}
