/** Carries all questions of this member to a host on one stream, and the hang-ups of their clients (H8). */
import type { Socket } from 'node:net';
import type { MemberId } from '@synod/consensus';
import type { MemberStreams } from '../../../engine/groups/groups-api.ts';
import { WaitingClient } from '../../../host/own-calls.ts';
import { ANSWER_MS_MAX, OPEN_QUESTIONS_MAX, SILENCE_CHECK_MS, UNSENT_BYTES_MAX } from '../model/limits.ts';
import type { SqsErrorName } from '../model/sqs-error.ts';
import { receiveFrames, sendFrame } from './question-frames.ts';

export type HostReply =
  | { readonly kind: 'answered'; readonly output: unknown; readonly leader: string | undefined }
  | { readonly kind: 'failed'; readonly name: SqsErrorName; readonly message: string }
  /** The question had no effect: the host was not reached, or does not serve the group. */
  | { readonly kind: 'notBegun' }
  /** The stream has ended. The question may have had its effect. */
  | { readonly kind: 'lost' };

export type HostStreams = Pick<MemberStreams, 'open' | 'isSilent'>;

export const NOT_BEGUN: HostReply = { kind: 'notBegun' };

const THROTTLED: HostReply = {
  kind: 'failed',
  name: 'RequestThrottled',
  message: 'Too many requests wait at this member for another one. Send more slowly.',
};

export class QuestionStreams {
  private readonly streams: HostStreams;
  private readonly name: string;
  private readonly byHost = new Map<MemberId, Promise<AskingStream | undefined>>();

  constructor(streams: HostStreams, name: string) {
    this.streams = streams;
    this.name = name;
  }

  /** If the client hangs up, the host hears that, and still replies. */
  async ask(host: MemberId, question: object, client?: WaitingClient): Promise<HostReply> {
    if (this.streams.isSilent(host)) return NOT_BEGUN;
    const stream = await (this.byHost.get(host) ?? this.open(host));
    return (await stream?.ask(question, client)) ?? NOT_BEGUN;
  }

  /** The stream ends when its host falls silent. The group elects another leader by then, so waiting longer would only delay the clients. */
  private open(host: MemberId): Promise<AskingStream | undefined> {
    const { promise, resolve } = Promise.withResolvers<AskingStream | undefined>();
    const opening = this.streams.open(host, this.name);
    const end = (): void => {
      clearInterval(watch);
      if (this.byHost.get(host) === promise) this.byHost.delete(host);
      resolve(undefined);
      // A stream that did not open needs no closing.
      opening.then(
        (stream) => stream.destroy(),
        () => {},
      );
    };
    const watch = setInterval(() => this.streams.isSilent(host) && end(), SILENCE_CHECK_MS).unref();
    opening.then(
      (stream) => (stream.destroyed ? end() : resolve(new AskingStream(stream.on('close', end)))),
      end,
    );
    this.byHost.set(host, promise);
    return promise;
  }
}

/** The host's end. It reads no questions while its answers wait for the connection. */
export function answerQuestions<Question>(
  stream: Socket,
  answer: (question: Question, client: WaitingClient) => Promise<HostReply>,
): void {
  const clients = new Map<number, WaitingClient>();
  stream.on('drain', () => stream.resume());
  stream.on('close', () => {
    for (const client of clients.values()) client.hangUp();
  });
  receiveFrames(stream, ({ kind, number, body }) => {
    if (kind !== 'question') return clients.get(number)?.hangUp();
    const client = new WaitingClient();
    clients.set(number, client);
    void answer(body as Question, client).then((reply) => {
      clients.delete(number);
      sendFrame(stream, { kind: 'answer', number, body: reply });
      if (stream.writableNeedDrain) stream.pause();
    });
  });
}

class AskingStream {
  private readonly stream: Socket;
  /** By number, oldest first. */
  private readonly open = new Map<number, { readonly askedMs: number; reply(reply: HostReply): void }>();
  private lastNumber = 0;

  constructor(stream: Socket) {
    this.stream = stream;
    // A firewall may drop this connection alone, while the link to the host works.
    const watchdog = setInterval(() => {
      const [oldest] = this.open.values();
      if (oldest === undefined) sendFrame(stream, { kind: 'hangUp', number: this.lastNumber, body: {} });
      else if (performance.now() > oldest.askedMs + ANSWER_MS_MAX) stream.destroy();
    }, ANSWER_MS_MAX / 4).unref();
    stream.on('close', () => {
      clearInterval(watchdog);
      for (const { reply } of this.open.values()) reply({ kind: 'lost' });
    });
    receiveFrames(stream, ({ number, body }) => this.open.get(number)?.reply(body as HostReply));
  }

  ask(question: object, client: WaitingClient | undefined): HostReply | Promise<HostReply> {
    const { stream, open } = this;
    if (stream.destroyed) return NOT_BEGUN;
    if (open.size >= OPEN_QUESTIONS_MAX || stream.writableLength > UNSENT_BYTES_MAX) return THROTTLED;
    this.lastNumber = (this.lastNumber + 1) >>> 0;
    const number = this.lastNumber;
    sendFrame(stream, { kind: 'question', number, body: question });
    const hangUp = (): void => {
      if (open.has(number)) sendFrame(stream, { kind: 'hangUp', number, body: {} });
    };
    return new Promise((resolve) => {
      const reply = (given: HostReply): void => {
        open.delete(number);
        resolve(given);
      };
      open.set(number, { askedMs: performance.now(), reply });
      if (client?.isGone) hangUp();
      else if (client !== undefined) client.onGone = hangUp;
    });
  }
}
