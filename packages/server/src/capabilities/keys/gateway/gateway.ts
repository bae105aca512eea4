/**
 * etcd's JSON gateway: every call of the schema under its path. It uses the handlers of gRPC's calls, so that checks, errors and
 * responses are the same.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { StringDecoder } from 'node:string_decoder';
import type { MessageType } from '@synod/client/protobuf/message-type.ts';
import { CALLS, type Rpc } from '@synod/client/rpc.ts';
import { MESSAGE_OVERHEAD_BYTES } from '@synod/network/grpc/limits.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import type { Admission } from '../../../base/admission/admission.ts';
import type { RequestKind } from '../../../base/admission/lanes.ts';
import { certificateUserUnlessPage } from '../../../host/http/certificate-user.ts';
import { type BodyProblem, receiveWholeBody } from '../../../host/http/whole-body.ts';
import type { RpcMethod, RpcTable } from '../calls/rpc.ts';
import {
  type Exchange,
  GatewayStreamCall,
  GatewayUnaryCall,
  metadataOf,
  sendError,
} from './gateway-calls.ts';
import { JsonSplitter, MalformedJson, parseFirstJson, parseJson } from './json-text.ts';
import { jsonToProtobuf } from './json-to-protobuf.ts';
import { BODY_OVERHEAD_BYTES, BODY_OVERHEAD_FACTOR, LONG_MESSAGE_BYTES } from './limits.ts';

/** For the metrics, which count these calls as gRPC's, as in etcd. */
export interface GatewayObserver {
  callStarted(call: GatewayCallFacts): void;
  callEnded(call: GatewayCallFacts, code: StatusCode): void;
}

export interface GatewayCallFacts {
  /** gRPC's path of the method. */
  readonly path: string;
  /** Written by the observer. */
  begunMs: number;
  messagesReceived: number;
  messagesSent: number;
  metadata(name: string): string | undefined;
}

interface BodyRefusal {
  readonly code: StatusCode;
  readonly text: string;
}

export interface GatewayOptions {
  readonly methods: RpcTable;
  readonly requestBytesMax: number;
  readonly observer?: GatewayObserver | undefined;
  readonly admission: Admission;
  readonly commonNameIsUser?: boolean;
}

/** The call itself counts as gRPC's do. */
const TRANSLATION: RequestKind = { name: 'etcd JSON' };

interface Route {
  readonly call: Rpc;
  /** undefined if this version does not serve the call. */
  readonly method: RpcMethod | undefined;
}

export class JsonGateway {
  private readonly routes = new Map<string, Route>();
  private readonly services: ReadonlySet<string>;
  private readonly messageBytesMax: number;
  private readonly bodyBytesMax: number;
  private readonly observer: GatewayObserver | undefined;
  private readonly admission: Admission;
  private readonly commonNameIsUser: boolean;

  constructor({ methods, requestBytesMax, observer, admission, commonNameIsUser = false }: GatewayOptions) {
    this.commonNameIsUser = commonNameIsUser;
    this.admission = admission;
    this.messageBytesMax = requestBytesMax + MESSAGE_OVERHEAD_BYTES;
    this.bodyBytesMax = Math.ceil(this.messageBytesMax * BODY_OVERHEAD_FACTOR) + BODY_OVERHEAD_BYTES;
    this.observer = observer;
    this.services = new Set([...methods.keys()].map((path) => path.slice(1, path.lastIndexOf('/'))));
    for (const call of CALLS) {
      const route = { call, method: methods.get(call.path) };
      for (const gatewayPath of call.gatewayPaths) this.routes.set(gatewayPath, route);
    }
  }

  /** @param path begins with `/v3/` */
  serve(path: string, request: IncomingMessage, response: ServerResponse): void {
    const route = this.routes.get(path);
    if (route === undefined) sendError(response, STATUS.notFound, 'Not Found');
    else if (request.method !== 'POST') sendError(response, STATUS.unimplemented, 'Method Not Allowed');
    else if (route.method === undefined) sendError(response, STATUS.unimplemented, this.notServed(route));
    else this.call(route, route.method, request, response);
  }

  /** gRPC's text for a call that is not served. */
  private notServed({ call }: Route): string {
    const [, service = '', method] = call.path.split('/');
    return this.services.has(service)
      ? `unknown method ${method} for service ${service}`
      : `unknown service ${service}`;
  }

  private call(route: Route, method: RpcMethod, request: IncomingMessage, response: ServerResponse): void {
    const observed: GatewayCallFacts = {
      path: route.call.path,
      begunMs: 0,
      messagesReceived: 0,
      messagesSent: 0,
      metadata: (name) => metadataOf(request, name),
    };
    this.observer?.callStarted(observed);
    const exchange: Exchange = {
      request,
      response,
      commonName: this.commonNameIsUser ? certificateUserUnlessPage(request) : undefined,
      answer: route.call.response,
      work: this.admission.overHttp(TRANSLATION, response),
      tally: observed,
      ended: (code) => this.observer?.callEnded(observed, code),
    };
    // A call may take long. The time for its request body has its own limit.
    request.socket.setTimeout(0);
    if (method.kind === 'unary') this.callUnary(route, method, exchange);
    else if (route.call.kind === 'serverStream') this.callServerStream(route, method, exchange);
    else this.callBothStream(route, method, exchange);
  }

  private callUnary(
    route: Route,
    { handler }: Extract<RpcMethod, { kind: 'unary' }>,
    exchange: Exchange,
  ): void {
    const call = new GatewayUnaryCall(exchange);
    if (!call.startDeadline()) return;
    this.receiveMessage(route, exchange, call, (message) => {
      call.message = message;
      handler(call);
    });
  }

  private callServerStream(
    route: Route,
    method: Extract<RpcMethod, { kind: 'stream' }>,
    exchange: Exchange,
  ): void {
    const call = new GatewayStreamCall(exchange);
    if (!call.startDeadline()) return;
    this.receiveMessage(route, exchange, call, (message) => {
      if (call.isOver) return;
      call.open(method);
      call.receive(message);
      call.halfClose();
    });
  }

  private receiveMessage(
    { call: { request: schema } }: Route,
    { request, response, work }: Exchange,
    call: GatewayUnaryCall | GatewayStreamCall,
    received: (message: Uint8Array) => void,
  ): void {
    const translateSoon = (bytes: Buffer): void => {
      const body = bytes.toString('utf8');
      const translate = (): void => {
        if (call.isOver) return;
        const message = this.messageOf(schema, () => parseFirstJson(body));
        if (message instanceof Uint8Array) received(message);
        else call.fail(message.code, message.text);
      };
      if (body.length < LONG_MESSAGE_BYTES) translate();
      else work.later(translate);
    };
    const refuse = ({ kind, message }: BodyProblem): void => {
      if (kind === 'incomplete') return;
      // The rest of the body is not read.
      response.setHeader('connection', 'close');
      const text = kind === 'tooLarge' ? `${message}: raise --max-request-bytes` : message;
      call.fail(kind === 'late' ? STATUS.deadlineExceeded : STATUS.resourceExhausted, text);
    };
    const limit = { bytesMax: this.bodyBytesMax, errorOf: (problem: BodyProblem) => problem };
    receiveWholeBody(request, work, limit).then(translateSoon, refuse);
  }

  private messageOf(schema: MessageType, parse: () => unknown): Uint8Array | BodyRefusal {
    try {
      return this.bytesOf(schema, parse());
    } catch (error) {
      if (!(error instanceof MalformedJson)) throw error;
      return { code: STATUS.invalidArgument, text: error.message };
    }
  }

  private bytesOf(schema: MessageType, value: unknown): Uint8Array | BodyRefusal {
    const message = jsonToProtobuf(schema, value);
    if (message.length <= this.messageBytesMax) return message;
    return {
      code: STATUS.resourceExhausted,
      text: `grpc: received message larger than max (${message.length} vs. ${this.messageBytesMax})`,
    };
  }

  /** The body is a sequence of messages, which are handled as they arrive. Its end is the client's half-close. */
  private callBothStream(
    { call: { request: schema } }: Route,
    method: Extract<RpcMethod, { kind: 'stream' }>,
    exchange: Exchange,
  ): void {
    const call = new GatewayStreamCall(exchange);
    if (!call.startDeadline()) return;
    call.open(method);
    const { request } = exchange;
    const decoder = new StringDecoder('utf8');
    const splitter = new JsonSplitter();
    const receiveText = (text: string): void => {
      if (call.isOver || text === '') return;
      const message = this.messageOf(schema, () => parseJson(text));
      if (message instanceof Uint8Array) call.receive(message);
      else call.fail(message.code, message.text);
    };
    /** Long messages that wait for a later turn. Those after them wait too, so that the order is kept. */
    let waiting = 0;
    const inOrder = (text: string, handle: () => void): void => {
      if (waiting === 0 && text.length < LONG_MESSAGE_BYTES) {
        handle();
        return;
      }
      waiting++;
      exchange.work.later(() => {
        waiting--;
        handle();
      });
    };
    request.on('data', (chunk: Buffer) => {
      if (call.isOver) return;
      for (const text of splitter.push(decoder.write(chunk))) inOrder(text, () => receiveText(text.trim()));
      if (splitter.unfinished > this.bodyBytesMax)
        call.fail(STATUS.resourceExhausted, `a message of more than ${this.bodyBytesMax} bytes`);
    });
    request.on('end', () => {
      const rest = splitter.finish();
      inOrder(rest, () => {
        receiveText(rest);
        call.halfClose();
      });
    });
  }
}
