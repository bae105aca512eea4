/** The etcd protocol over a fake service, with calls that record their responses. */

import assert from 'node:assert/strict';
import { type TableMessage, tableDecode, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { SYSTEM_CLOCK } from '@synod/network/timers/timer-clock.ts';
import { readPeerUrls } from '@synod/runtime/addresses/urls.ts';
import { Admission } from '../../../src/base/admission/admission.ts';
import { PasswordHasher } from '../../../src/base/passwords/password-hasher.ts';
import type { EtcdOptions } from '../../../src/capabilities/keys/calls/etcd-context.ts';
import { ETCD_DEFAULTS } from '../../../src/capabilities/keys/calls/limits.ts';
import type {
  LongMessage,
  StreamCall,
  StreamListener,
  UnaryCall,
} from '../../../src/capabilities/keys/calls/rpc.ts';
import { type EtcdCalls, etcdCalls, type IdentityChecks } from '../../../src/capabilities/keys/etcd-calls.ts';
import { FakeService } from './fake-service.ts';

export const OPTIONS: EtcdOptions = {
  ...ETCD_DEFAULTS,
  electionTimeoutMs: 1000,
  readPeerUrls,
  /** Its clock stands still, so that no call waits for a later turn. */
  get admission() {
    return new Admission(undefined, { ...SYSTEM_CLOCK, nowMs: () => 0 });
  },
  randomBytes: () => Buffer.from('ff00000000000001', 'hex'),
};

/** No token is valid here. The hasher starts its workers only when it is used. */
export const NO_ACCOUNTS: IdentityChecks = {
  passwords: new PasswordHasher({ cost: 4 }),
  tokens: {
    identify: (_token, done) => done(undefined),
    issue: () => {
      throw new Error('no token is issued here');
    },
  },
};

export interface Setup {
  readonly service: FakeService;
  readonly protocol: EtcdCalls;
}

export function setUp(options: Partial<EtcdOptions> = {}): Setup {
  const service = new FakeService();
  return { service, protocol: etcdCalls(service, { ...OPTIONS, ...options }, NO_ACCOUNTS) };
}

class FakeCall {
  private readonly endListeners: { end(): void }[] = [];
  atEnd(listener: { end(): void }): void {
    this.endListeners.push(listener);
  }
  /** As when it is answered, or its client leaves. */
  ended(): void {
    for (const listener of this.endListeners.splice(0)) listener.end();
  }
}

export class FakeUnaryCall extends FakeCall implements UnaryCall {
  private readonly headers: Readonly<Record<string, string>>;
  /** All responses in order. A call must get exactly one. */
  readonly answers: ({ readonly bytes: Buffer } | { readonly grpcCode: number; readonly text: string })[] =
    [];

  readonly message: Uint8Array;
  onCancel: UnaryCall['onCancel'];

  constructor(message: Uint8Array, headers: Readonly<Record<string, string>>) {
    super();
    this.message = message;
    this.headers = headers;
  }
  metadata(name: string): string | undefined {
    return this.headers[name];
  }
  respond(message: Uint8Array): void {
    this.answers.push({ bytes: Buffer.from(message) });
    this.ended();
  }
  respondInParts({ parts }: LongMessage): void {
    this.respond(Buffer.concat(parts));
  }
  fail(grpcCode: number, text: string): void {
    this.answers.push({ grpcCode, text });
    this.ended();
  }

  /** The only response in hex, or its status. */
  get answer(): string {
    assert.equal(this.answers.length, 1, 'a call has exactly one answer');
    const [only] = this.answers;
    return 'bytes' in only! ? only.bytes.toString('hex') : `${only!.grpcCode} ${only!.text}`;
  }
  decoded(message: string): TableMessage {
    return tableDecode(message, Buffer.from(this.answer, 'hex'));
  }
}

/** Makes a unary call, by `Service/Method`. The request is bytes, or fields with the names of the wire tables. */
export function call(
  { protocol }: Setup,
  path: string,
  request: Uint8Array | readonly [message: string, fields: TableMessage],
  headers: Readonly<Record<string, string>> = {},
): FakeUnaryCall {
  const handler = protocol.methods.get(path.startsWith('/') ? path : `/etcdserverpb.${path}`);
  assert.ok(handler?.kind === 'unary', `${path} is a call with one answer`);
  const made = new FakeUnaryCall(bytesOf(request), headers);
  handler.handler(made);
  return made;
}

export class FakeStreamCall extends FakeCall implements StreamCall {
  private readonly headers: Readonly<Record<string, string>>;
  readonly messages: Buffer[] = [];
  /** `OK`, or code and text; undefined while the call is open. */
  status: string | undefined;
  /** The result of `send`. */
  flowing = true;
  /** How many bytes of the present message are missing. */
  bytesToCome = 0;
  /** The sizes of all parts. */
  readonly partBytes: number[] = [];

  constructor(headers: Readonly<Record<string, string>>) {
    super();
    this.headers = headers;
  }
  metadata(name: string): string | undefined {
    return this.headers[name];
  }
  send(message: Uint8Array): boolean {
    assert.equal(this.status, undefined, 'nothing is sent after the status');
    assert.equal(this.bytesToCome, 0, 'nothing is sent in the middle of a message');
    this.messages.push(Buffer.from(message));
    return this.flowing;
  }
  beginMessage(bytes: number): void {
    this.send(Buffer.alloc(0));
    this.bytesToCome = bytes;
  }
  continueMessage(part: Uint8Array): boolean {
    assert.equal(this.status, undefined, 'nothing is sent after the status');
    this.bytesToCome -= part.length;
    assert.ok(this.bytesToCome >= 0, 'a message has the announced size');
    this.partBytes.push(part.length);
    this.messages.push(Buffer.concat([this.messages.pop()!, part]));
    return this.flowing;
  }
  finish(): void {
    assert.equal(this.status, undefined, 'a call ends once');
    this.status = 'OK';
  }
  fail(grpcCode: number, text: string): void {
    assert.equal(this.status, undefined, 'a call ends once');
    this.status = `${grpcCode} ${text}`;
  }
}

export interface OpenStream {
  readonly call: FakeStreamCall;
  readonly listener: StreamListener;
  /** Sends a message, and returns the immediate responses in hex. */
  say(request: Uint8Array | readonly [message: string, fields: TableMessage]): string[];
  /** The responses since the last look, in hex. */
  heard(): string[];
}

export function open(
  { protocol }: Setup,
  path: string,
  headers: Readonly<Record<string, string>> = {},
): OpenStream {
  const handler = protocol.methods.get(path.startsWith('/') ? path : `/etcdserverpb.${path}`);
  assert.ok(handler?.kind === 'stream', `${path} is a stream`);
  const made = new FakeStreamCall(headers);
  const listener = handler.open(made);
  let looked = 0;
  const heard = (): string[] => {
    const since = made.messages.slice(looked);
    looked = made.messages.length;
    return since.map((message) => message.toString('hex'));
  };
  return {
    call: made,
    listener,
    heard,
    say(request) {
      listener.onMessage(bytesOf(request));
      return heard();
    },
  };
}

function bytesOf(request: Uint8Array | readonly [message: string, fields: TableMessage]): Uint8Array {
  return request instanceof Uint8Array ? request : tableEncode(request[0], request[1]);
}
