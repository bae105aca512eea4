/** /v1/status: who leads, and who is there. */
import type { MemberFacts } from '@synod/coordination';
import type { MemberList } from '@synod/coordination/service/service-api.ts';
import { type ConsulAnswer, json } from './calls/answer.ts';
import { type ConsulCall, promised } from './calls/consul-call.ts';
import type { ConsulRoute } from './calls/route.ts';
import { serverAddress } from './catalogue/agent-node.ts';

export const STATUS_ROUTES: readonly ConsulRoute[] = [
  { method: 'GET', path: '/v1/status/leader', access: 'public', handler: leader },
  { method: 'GET', path: '/v1/status/peers', access: 'public', handler: peers },
];

async function leader(call: ConsulCall): Promise<ConsulAnswer> {
  const id = call.service.status().leader;
  const member = (await members(call)).find((one) => one.id === id);
  return json(member === undefined ? '' : serverAddress(member));
}

async function peers(call: ConsulCall): Promise<ConsulAnswer> {
  return json((await members(call)).filter(({ isLearner }) => !isLearner).map(serverAddress));
}

async function members({ service }: ConsulCall): Promise<readonly MemberFacts[]> {
  const list = await promised<MemberList>((completion) => service.members(false, completion));
  return list.members;
}
