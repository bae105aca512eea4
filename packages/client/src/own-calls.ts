/** The one gRPC method for everything that Synod offers beyond etcd's API, such as queues. Input and output are JSON. */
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
