/**
 * Sends the same random requests, about users and roles and by users with different permissions, to a cluster and to a real etcd.
 * Status, error text and all fields of the answers must be equal, except for ids, terms and tokens.
 */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { GrpcAnswer } from '../../grpc/channel.ts';
import { type ComparedPath, plainAnswer } from '../../grpc/message-shapes.ts';
import { bytesField, decodeFields, encodeFields } from '../../grpc/protobuf-fields.ts';
import { type RandomAuthRequest, RandomAuthRequests } from '../random/auth-requests.ts';
import type { CallChannel, Comparison } from './call-channel.ts';

/** Flags for both clusters. The lowest cost makes password hashes fast, and they are not compared. */
export const AUTH_FLAGS: readonly string[] = ['--bcrypt-cost=4'];
/** Error of a member that lags behind; clients then repeat the request. A single etcd never returns it. */
const OLD_REVISION = 'etcdserver: revision of auth store is old';
const TRIES_MAX = 20;
/** Number of requests that is enough to get every kind of answer. */
const COUNT_MEETING_ALL = 1_000;

/** One of the two clusters, with the tokens of its users. */
class Side {
  readonly channels: readonly CallChannel[];
  private readonly tokens = new Map<string, string>();
  private turn = 0;

  constructor(channels: readonly CallChannel[]) {
    this.channels = channels;
  }

  async send(request: RandomAuthRequest): Promise<GrpcAnswer> {
    const token = request.user === undefined ? undefined : this.tokens.get(request.user);
    const channel = this.channels[this.turn++ % this.channels.length]!;
    for (let tries = 1; ; tries++) {
      const answer = await channel.unary(request.path, request.message, 30_000, token);
      if (answer.text === OLD_REVISION && tries < TRIES_MAX) continue;
      if (request.path === '/etcdserverpb.Auth/Authenticate' && answer.status === 0)
        this.tokens.set(
          bytesField(decodeFields(request.message as Buffer), 1).toString(),
          bytesField(decodeFields(answer.message!), 2).toString(),
        );
      return answer;
    }
  }

  /** Waits until every member has applied all answered requests. Authenticate makes a member catch up with the others. */
  async catchUp(): Promise<void> {
    for (const channel of this.channels)
      await channel.unary('/etcdserverpb.Auth/Authenticate', encodeFields([[1, 'none']]));
  }
}

function outcome(path: ComparedPath, { status, text, message }: GrpcAnswer) {
  return { status, text, answer: message === undefined ? undefined : plainAnswer(path, message) };
}

const SETUP: readonly (readonly [string, readonly (readonly [number, string])[]])[] = [
  [
    'UserAdd',
    [
      [1, 'root'],
      [2, 'p1'],
    ],
  ],
  [
    'UserGrantRole',
    [
      [1, 'root'],
      [2, 'root'],
    ],
  ],
];

/** Requires clusters without users, and leaves authentication enabled. */
export async function compareAuth(
  context: TestContext,
  { etcd, members, seed, count }: Comparison,
): Promise<void> {
  const ours = new Side(members);
  const theirs = new Side([etcd]);
  const requests = new RandomAuthRequests(seed);
  const texts = new Map<string, number>();
  for (const side of [ours, theirs])
    for (const [name, fields] of SETUP)
      await side.channels[0]!.unary(`/etcdserverpb.Auth/${name}`, encodeFields(fields));
  for (let at = 0; at < count; at++) {
    const request = requests.next();
    if (request.mayLag) await ours.catchUp();
    const [answer, expected] = await Promise.all([ours.send(request), theirs.send(request)]);
    assert.notEqual(expected.status, -1, `etcd did not survive request ${at}: ${request.description}`);
    assert.deepEqual(
      outcome(request.path, answer),
      outcome(request.path, expected),
      `request ${at}: ${request.description}`,
    );
    if (request.path.startsWith('/etcdserverpb.Auth/')) await ours.catchUp();
    const key = expected.status === 0 ? 'OK' : expected.text;
    texts.set(key, (texts.get(key) ?? 0) + 1);
  }
  for (const [text, count] of texts) context.diagnostic(`${count} × ${text}`);
  if (count < COUNT_MEETING_ALL) return;
  // If one of these answers is rare, the requests did not test enough.
  for (const text of ['OK', 'permission denied', 'user name is empty', 'invalid auth token'])
    assert.ok((texts.get(text) ?? texts.get(`etcdserver: ${text}`) ?? 0) > count / 200, text);
}
