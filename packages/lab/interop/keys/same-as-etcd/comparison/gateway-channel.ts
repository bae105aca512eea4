/**
 * Makes a member's JSON gateway usable like gRPC, so that the comparisons work for both: converts requests to JSON and answers back to
 * protobuf. Also checks that errors have the HTTP status of their gRPC code.
 */
import assert from 'node:assert/strict';
import { Agent, type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { tableDecode, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { WIRE_RPCS } from '@synod/client/test/wire/wire-tables.ts';
import type { GrpcAnswer } from '../../grpc/channel.ts';
import type { CallChannel, OpenChannel } from './call-channel.ts';
import { fromJson, type JsonStyle, toJson } from './json-by-tables.ts';

/** gRPC code → HTTP status, as in grpc-gateway 2. */
const HTTP_STATUS: Readonly<Record<number, number>> = {
  0: 200,
  2: 500,
  3: 400,
  4: 504,
  5: 404,
  6: 409,
  7: 403,
  8: 429,
  9: 400,
  10: 409,
  11: 400,
  12: 501,
  13: 500,
  14: 503,
  15: 500,
  16: 401,
};
const RPCS = new Map(WIRE_RPCS.map((rpc) => [rpc.path, rpc]));

export const openGateway: OpenChannel = (member, whose) => new GatewayChannel(member, whose);

class GatewayChannel implements CallChannel {
  private readonly agent = new Agent({ keepAlive: true });
  private readonly url: string;
  private readonly whose: 'ours' | 'theirs';

  constructor(member: { readonly clientUrl: string }, whose: 'ours' | 'theirs') {
    this.url = member.clientUrl;
    this.whose = whose;
  }

  async unary(path: string, message: Uint8Array, timeoutMs = 30_000, token?: string): Promise<GrpcAnswer> {
    let answer: IncomingMessage;
    try {
      answer = await this.post(path, message, timeoutMs, token);
    } catch (error) {
      return { status: -1, text: (error as Error).message, message: undefined };
    }
    let body = '';
    for await (const chunk of answer.setEncoding('utf8')) body += chunk as string;
    const json = JSON.parse(body) as Record<string, never>;
    if (answer.statusCode === 200) return { status: 0, text: '', message: encoded(path, json) };
    return this.failure(answer, json);
  }

  async *stream(path: string, message: Uint8Array): AsyncGenerator<Buffer> {
    const answer = await this.post(path, message);
    assert.equal(answer.statusCode, 200);
    try {
      for await (const line of createInterface({ input: answer })) {
        const { result, ...rest } = JSON.parse(line) as { result: Record<string, never> };
        assert.deepEqual(rest, {}, line);
        yield encoded(path, result);
      }
    } finally {
      answer.destroy();
    }
  }

  close(): void {
    this.agent.destroy();
  }

  private failure({ statusCode }: IncomingMessage, json: Record<string, unknown>): GrpcAnswer {
    const { code, message, error, ...rest } = json;
    const whole = `${statusCode} ${JSON.stringify(json)}`;
    assert.deepEqual(rest, {}, whole);
    // Clients of etcd 3.5 use the field `error`. Later versions of etcd removed it, but Synod still sends it.
    if (this.whose === 'ours') assert.equal(error, message, whole);
    assert.equal(statusCode, HTTP_STATUS[Number(code)], whole);
    return { status: Number(code), text: String(message), message: undefined };
  }

  private post(
    path: string,
    message: Uint8Array,
    timeoutMs = 300_000,
    token?: string,
  ): Promise<IncomingMessage> {
    const rpc = RPCS.get(path)!;
    const json = toJson(rpc.request, tableDecode(rpc.request, message), styleFor(message));
    const body = JSON.stringify(json);
    const headers: Record<string, string> = { 'content-type': 'application/json' };
    if (token !== undefined) headers['authorization'] = token;
    return new Promise((resolve, reject) => {
      const asked = request(`${this.url}${rpc.gatewayPath}`, { method: 'POST', agent: this.agent, headers });
      asked.setTimeout(timeoutMs, () => asked.destroy(new Error(`no answer within ${timeoutMs} ms`)));
      asked.on('response', resolve);
      asked.on('error', reject);
      asked.end(body);
    });
  }
}

/** Chooses one of the JSON forms that clients may use. Equal messages get the same form at all members. */
function styleFor(message: Uint8Array): JsonStyle {
  let sum = message.length;
  for (const byte of message) sum = (sum * 31 + byte) % 1_000_003;
  return { camelCase: sum % 2 === 0, numbersAsText: sum % 3 === 0, enumsByNumber: sum % 5 === 0 };
}

function encoded(path: string, json: Record<string, never>): Buffer {
  const { response } = RPCS.get(path)!;
  return tableEncode(response, fromJson(response, json));
}
