/** Gets the verdict on the cluster for the commands that show it. */

import { CallFailure } from '@synod/client/call-failure.ts';
import { parseEndpoint } from '@synod/client/endpoint.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { HealthQuestion } from '../../host/health.ts';
import { HEALTH_CALLS } from '../../services/health/declared-calls.ts';

/** Signing in goes through the log, which takes several round trips between the members. */
export const SLOW_NETWORK_GRACE_MS = 45_000;

/**
 * A member that is cut off cannot judge the others. So unless the first answer names a leader, all members are asked.
 * Undefined: none that answers has this call, as etcd and older releases.
 * @param isEnough says which answer needs no second opinion
 * @throws CallFailure if no endpoint answers, or the user or a name in `without` is refused
 */
export async function askHealth(
  client: EtcdClient,
  question: HealthQuestion = { without: [] },
  signal?: AbortSignal,
  isEnough = seesLeader,
): Promise<HealthVerdict | undefined> {
  const ask = (asked: EtcdClient) => callOwn(asked, HEALTH_CALLS, 'judge', question, { signal });
  const first = await ask(client).catch((error: unknown) => {
    if (!(error instanceof CallFailure && error.status.code === STATUS.unimplemented)) throw error;
    return undefined;
  });
  if (isEnough(first)) return first;
  const urls = await client.call(RPC.memberList, {}, { isLocal: true, signal }).then(
    ({ members }) => members.flatMap(({ clientURLs }) => clientURLs),
    () => [],
  );
  const endpoints = [...client.options.endpoints, ...urls.flatMap((url) => parseEndpoint(url) ?? [])];
  const others = await Promise.all(
    [...new Map(endpoints.map((endpoint) => [endpoint.text, endpoint])).values()].map((endpoint) => {
      const only = client.only(endpoint);
      // A member that is down gives no verdict.
      return ask(only)
        .catch(() => undefined)
        .finally(() => only.close());
    }),
  );
  const better = others.find((verdict) => isEnough(verdict) && !verdict?.isCutOff);
  if (better !== undefined && first?.isCutOff)
    return { ...better, isOk: false, isCutOff: true, findings: [first.findings[0]!, ...better.findings] };
  return better ?? first ?? others.find((verdict) => verdict !== undefined);
}

export function seesLeader(verdict: HealthVerdict | undefined): boolean {
  return verdict?.groups[0]?.leader !== undefined;
}
