/** The one gRPC method for everything that Synod offers beyond etcd's API, such as queues. Input and output are JSON. */
import type { EtcdCallOptions, EtcdClient } from './etcd-client.ts';
import { type MessageOf, MessageTypes } from './protobuf/message-type.ts';
import type { Rpc } from './rpc.ts';

const TEXTS = {
  'synod.v1.CallRequest': {
    service: [1, 'string'],
    action: [2, 'string'],
    input: [3, 'string'],
    /** Unique for each call, and equal in all its attempts. */
    invocation: [4, 'string'],
  },
  'synod.v1.CallResponse': {
    output: [1, 'string'],
    /** The output's field `bytes`, if it is binary. */
    bytes: [2, 'bytes view'],
  },
} as const;

const TYPES = new MessageTypes(TEXTS, {});

export const OWN_CALL: Rpc<
  MessageOf<typeof TEXTS, 'synod.v1.CallRequest'>,
  MessageOf<typeof TEXTS, 'synod.v1.CallResponse'>
> = {
  path: '/synod.v1.Calls/Call',
  kind: 'unary',
  request: TYPES.type('synod.v1.CallRequest'),
  response: TYPES.type('synod.v1.CallResponse'),
  gatewayPaths: [],
  isRepeatable: true,
  isLocal: false,
};

/** A function for each action. Only its first parameter and its result count. */
export type OwnActions<Actions> = {
  readonly [Name in keyof Actions]: (input: never, call: never) => unknown;
};
export type ActionInput<Action> = Action extends (input: infer Input, call: never) => unknown ? Input : never;
export type ActionOutput<Action> = Action extends (...given: never) => infer Output ? Awaited<Output> : never;

/** What the member, the audit log and the commands know of an action. */
export interface ActionRules<Input = Record<string, unknown>> {
  /** `token`: it needs no user, and checks a token for joining instead. */
  readonly access: 'root' | 'user' | 'token';
  /** When the rights are checked after a quorum round. Otherwise the member's own state decides. */
  readonly quorumRound?: 'always' | 'withLeader';
  /** The fields that the input must have. The action checks the others. */
  readonly needs?: { readonly [Field in keyof Input]?: 'text' | 'texts' };
  /** The fields that name its target, and the fields that contain those. None may hold a value or a secret. `none`: it gets no line. */
  readonly audit: readonly string[] | 'none';
  /** The same for the output, where the call makes the name. */
  readonly auditOfOutput?: readonly string[];
  /** Whether a client may send it again after an unknown outcome. Default: if it gets no line in the audit log. */
  readonly isRepeatable?: boolean;
  /** How long the member may wait by design. */
  readonly waitMs?: number;
}

export interface OwnService<Actions = Record<string, (input: never) => unknown>> {
  readonly name: string;
  /** Root may call it also at a member without a leader. */
  readonly isLocal?: boolean;
  readonly actions: { readonly [Name in keyof Actions]: ActionRules<ActionInput<Actions[Name]>> };
}

/** The one declaration of a service. The compiler demands rules for each of its actions. */
export function ownService<Actions extends OwnActions<Actions>>(
  service: OwnService<Actions>,
): OwnService<Actions> {
  return service;
}

/** Rejects as `EtcdClient.call` does. */
export async function callOwn<Actions, Name extends keyof Actions & string>(
  client: Pick<EtcdClient, 'call'>,
  { name, isLocal = false, actions }: OwnService<Actions>,
  action: Name,
  input: ActionInput<Actions[Name]>,
  options: EtcdCallOptions = {},
): Promise<ActionOutput<Actions[Name]>> {
  const { audit, isRepeatable = audit === 'none', waitMs } = actions[action];
  const request = { service: name, action, input: JSON.stringify(input) };
  const rpc = { ...OWN_CALL, isRepeatable, isLocal };
  const { output, bytes } = await client.call(rpc, request, { waitMs, ...options });
  return bytes.length > 0 ? { ...JSON.parse(output), bytes } : JSON.parse(output);
}
