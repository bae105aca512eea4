/** Describes the JSON gateway as an OpenAPI 3.1 document, from the schema that the gateway itself uses. */

import { ENUMS, MESSAGES } from '@synod/client/etcd-messages.ts';
import type { Field, MessageType } from '@synod/client/protobuf/message-type.ts';
import { CALLS, type Rpc } from '@synod/client/rpc.ts';

type Json = string | number | boolean | readonly Json[] | { readonly [name: string]: Json };
type JsonObject = Readonly<Record<string, Json>>;

const ERROR = 'gateway.Error';
const STREAM_ERROR = 'gateway.StreamError';

export function openApiDocument(version: string): JsonObject {
  return {
    openapi: '3.1.0',
    info: {
      title: 'etcd v3 over JSON, as served by Synod',
      version,
      description:
        'Every call of etcd that its gateway serves. 64-bit numbers are strings in responses, and strings or numbers in requests. Bytes are base64. Fields with their default value are left out.',
    },
    paths: Object.fromEntries(
      CALLS.flatMap((call) => call.gatewayPaths.map((path) => [path, { post: operation(call, path) }])),
    ),
    components: { schemas: components() },
  };
}

function operation(call: Rpc, path: string): JsonObject {
  const answer = ref(call.response.name);
  const streams = call.kind !== 'unary';
  const isAlias = path !== call.gatewayPaths[0];
  return {
    operationId: `${call.path.slice(1).replace('/', '.')}${isAlias ? '.alias' : ''}`,
    tags: [call.path.split('/')[1]!],
    ...(call.kind === 'bothStream' && {
      description: 'The body may contain several requests, one after the other.',
    }),
    requestBody: { required: false, content: json(ref(call.request.name)) },
    responses: {
      '200': {
        description: streams ? 'One line for each response, as it is sent.' : 'The response.',
        content: json(
          streams
            ? {
                oneOf: [
                  { type: 'object', properties: { result: answer }, required: ['result'] },
                  ref(STREAM_ERROR),
                ],
              }
            : answer,
        ),
      },
      default: {
        description: 'The reason of the failure. The HTTP status follows from the gRPC code.',
        content: json(ref(streams ? STREAM_ERROR : ERROR)),
      },
    },
  };
}

function json(schema: Json): JsonObject {
  return { 'application/json': { schema } };
}

function ref(name: string): JsonObject {
  return { $ref: `#/components/schemas/${name}` };
}

function components(): JsonObject {
  const schemas: Record<string, Json> = {};
  for (const name of MESSAGES.names) schemas[name] = messageComponent(MESSAGES.type(name));
  for (const [name, values] of Object.entries(ENUMS)) schemas[name] = { type: 'string', enum: values };
  const code = { type: 'integer', description: 'The gRPC status code.' };
  const text = { type: 'string' };
  schemas[ERROR] = {
    type: 'object',
    properties: { error: text, code, message: text },
    required: ['error', 'code', 'message'],
  };
  schemas[STREAM_ERROR] = {
    type: 'object',
    properties: {
      error: {
        type: 'object',
        properties: {
          code,
          message: text,
          grpc_code: code,
          http_code: { type: 'integer' },
          http_status: text,
        },
        required: ['code', 'message'],
      },
    },
    required: ['error'],
  };
  return schemas;
}

function messageComponent({ fields }: MessageType): JsonObject {
  return {
    type: 'object',
    properties: Object.fromEntries(fields.map((field) => [field.name, fieldComponent(field)])),
  };
}

function fieldComponent({ type, repeated }: Field): JsonObject {
  const one = typeComponent(type);
  return repeated ? { type: 'array', items: one } : one;
}

function typeComponent(type: Field['type']): JsonObject {
  switch (type.kind) {
    case 'message':
    case 'enum':
      return ref(type.of.name);
    case 'bytes':
      return { type: 'string', contentEncoding: 'base64' };
    case 'bool':
      return { type: 'boolean' };
    case 'string':
      return { type: 'string' };
    case 'uint32':
      return { type: 'integer', format: 'uint32' };
    default:
      return { type: 'string', format: type.kind };
  }
}
