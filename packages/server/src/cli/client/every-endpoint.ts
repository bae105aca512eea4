/** For commands that ask each member separately: the members of --endpoints, or of the whole cluster with --cluster. */
import { CallFailure } from '@synod/client/call-failure.ts';
import type { Endpoint } from '@synod/client/endpoint.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import { callFailureText } from '../../terminal/commands/command-failure.ts';
import { booleanFlag } from '../../terminal/commands/flags.ts';
import { endpointsOf } from './client-options.ts';

export const CLUSTER_FLAG = {
  cluster: booleanFlag('ask all members of the cluster, not only those of --endpoints'),
};

/** @throws CallFailure */
export async function endpointsToAsk(client: EtcdClient, isCluster: boolean): Promise<readonly Endpoint[]> {
  if (!isCluster) return client.options.endpoints;
  const { members } = await client.call(RPC.memberList, {}, { isLocal: true });
  return members.flatMap(({ clientURLs }) => clientURLs.flatMap(endpointsOf));
}

export type Asked<Answer> =
  | { readonly kind: 'answer'; readonly endpoint: Endpoint; readonly answer: Answer }
  | { readonly kind: 'failure'; readonly endpoint: Endpoint; readonly text: string };

/** Asks all endpoints at once. The answers have the order of the endpoints. */
export async function askEach<Answer>(
  client: EtcdClient,
  endpoints: readonly Endpoint[],
  ask: (only: EtcdClient, endpoint: Endpoint) => Promise<Answer>,
): Promise<readonly Asked<Answer>[]> {
  return await Promise.all(endpoints.map((endpoint) => askOne(client, endpoint, ask)));
}

export async function askOne<Answer>(
  client: EtcdClient,
  endpoint: Endpoint,
  ask: (only: EtcdClient, endpoint: Endpoint) => Promise<Answer>,
): Promise<Asked<Answer>> {
  const only = client.only(endpoint);
  try {
    return { kind: 'answer', endpoint, answer: await ask(only, endpoint) };
  } catch (error) {
    if (!(error instanceof CallFailure)) throw error;
    return { kind: 'failure', endpoint, text: callFailureText(error) };
  } finally {
    only.close();
  }
}
