/**
 * Questions from one member to another, outside every log, so they need no leader. Each has a stream of its own: a line of
 * JSON with the name and the input, and a line of JSON back.
 */

import type { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { assert, memberId } from '@synod/consensus';
import type { MemberQuestions, Question } from '@synod/coordination/control/questions.ts';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import { crashOnBug } from '@synod/runtime/time/runtime.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import type { MemberStreams } from '../engine/groups/groups-api.ts';

/** The number is the version of the format. Questions and their fields may be added without a new one. */
const STREAM_NAME = 'calls-1';
const LINE_LENGTH_MAX = 4 * 2 ** 20;
const QUESTION_TIMEOUT_MS = 10_000;

type Reply = { readonly output: unknown } | { readonly error: string };

export class MemberCalls implements MemberQuestions {
  private readonly self: string;
  private readonly streams: MemberStreams;
  private readonly answers = new Map<string, (input: never) => unknown>();

  constructor(self: string, streams: MemberStreams) {
    this.self = self;
    this.streams = streams;
    streams.serve(STREAM_NAME, (stream) => void this.reply(stream).catch(() => stream.destroy()));
  }

  serve<Input, Output>({ name }: Question<Input, Output>, answer: (input: Input) => unknown): void {
    assert(!this.answers.has(name), `the question ${name} has one answer`);
    this.answers.set(name, answer);
  }

  /** For a question that concerns several processes of this member. Their lists are joined, without those of processes that are down. */
  serveToo(name: string, answer: (input: unknown) => Promise<unknown>): void {
    const first = this.answers.get(name);
    const both = async (input: never) =>
      (await Promise.all([first!(input), answer(input).catch(() => [])])).flat();
    this.answers.set(name, first === undefined ? answer : both);
  }

  async ask<Input, Output>(
    member: string,
    { name, timeoutMs }: Question<Input, Output>,
    input: Input,
  ): Promise<Output> {
    const late = new AbortController();
    const asked =
      member === this.self ? this.answer(name, input) : this.askPeer(member, [name, input], late.signal);
    const patienceMs = timeoutMs + this.streams.travelMs(memberId(member));
    const reply = await UNREF.withTimeout(asked, patienceMs, name).catch(ignoreTimeout);
    if (reply === undefined) {
      late.abort();
      throw new Error(`no answer within ${timeoutMs / 1000} s`);
    }
    if ('error' in reply) throw new Error(reply.error);
    return reply.output as Output;
  }

  private async askPeer(member: string, question: unknown, late: AbortSignal): Promise<Reply> {
    const stream = addAbortSignal(late, await this.streams.open(memberId(member), STREAM_NAME));
    stream.write(`${JSON.stringify(question)}\n`);
    return (await readLine(stream).finally(() => stream.destroy())) as Reply;
  }

  private async reply(stream: Socket): Promise<void> {
    stream.setTimeout(QUESTION_TIMEOUT_MS, () => stream.destroy());
    const [name, input] = (await readLine(stream)) as [string, unknown];
    stream.setTimeout(0);
    stream.end(`${JSON.stringify(await this.answer(name, input))}\n`);
    stream.resume();
  }

  private async answer(name: string, input: unknown): Promise<Reply> {
    const answer = this.answers.get(name);
    if (answer === undefined) return { error: unservedText(name) };
    try {
      return { output: await answer(input as never) };
    } catch (error) {
      crashOnBug(error);
      return { error: (error as Error).message };
    }
  }
}

/** Whether the member runs nothing that answers this question. */
export function isUnserved({ message }: Error, { name }: { readonly name: string }): boolean {
  return message === unservedText(name);
}

function unservedText(name: string): string {
  return `the member does not answer ${name}`;
}

async function readLine(stream: Socket): Promise<unknown> {
  let text = '';
  for await (const chunk of stream.setEncoding('utf8').iterator({ destroyOnReturn: false })) {
    text += chunk;
    if (text.endsWith('\n')) return JSON.parse(text);
    if (text.length > LINE_LENGTH_MAX) throw new Error('the message is too long');
  }
  throw new Error('the member hung up');
}
