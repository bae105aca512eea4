/** The call behind `synod import-etcd`. */

import { key } from '@synod/coordination';
import { importsModule } from '@synod/coordination/imports/imports-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { FINISH_UPGRADE } from '@synod/coordination/versions/versions-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { type OwnCall, OwnCallError } from '../../host/own-calls.ts';
import { submit } from '../../host/service-calls.ts';
import { changeOf, isKeysRequest, KEYS_REQUEST_RULE, type KeysAnswer, takeKeys } from './take-keys.ts';

const REMEDIES: Readonly<Record<string, string>> = {
  clusterVersionTooLow: FINISH_UPGRADE,
  noSpace: 'raise --quota-backend-bytes',
  requestTooLarge: 'raise --max-request-bytes',
};

/** Names have one character for each byte. */
export async function importKeys(
  service: CoordinationService,
  input: unknown,
  caller: OwnCall['caller'],
): Promise<KeysAnswer> {
  if (!isKeysRequest(input)) throw new OwnCallError(STATUS.invalidArgument, KEYS_REQUEST_RULE);
  const changes = input.keys.map((one) => changeOf(input, one, key(one.name)));
  const left = await takeKeys({ ...input, changes }, service.revision, async (command) => {
    const result = await submit(service, importsModule, command, caller);
    if (result.kind === 'imported') return result;
    const { code } = result.kind === 'failure' ? result.reason : result;
    const remedy = REMEDIES[code] ?? 'see `synod health`, and run the import again';
    throw new OwnCallError(
      STATUS.failedPrecondition,
      `the cluster did not take the keys (${code}): ${remedy}`,
    );
  });
  return { left };
}
