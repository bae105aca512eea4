/** Brings a question to a copy of its group: to this member's own, or else to that of a host (docs/internals/spec/queues.md#routing). */
import type { MemberId } from '@synod/consensus';
import { Backoff } from '@synod/coordination/waiting/waits.ts';
import { WaitingClient } from '../../../host/own-calls.ts';
import { GROUP_ZERO_STREAM, QUESTION_STREAM, UNAVAILABLE_AFTER_MS } from '../model/limits.ts';
import type { QueueVersion } from '../model/queue-definition.ts';
import { noSuchQueue, SqsError } from '../model/sqs-error.ts';
import { type HostReply, type HostStreams, NOT_BEGUN, QuestionStreams } from '../streams/question-streams.ts';
import type { QueueBroker } from './broker.ts';
import {
  type AnswerTo,
  type AskedCopy,
  GROUP_QUESTIONS,
  type GroupQuestionInput,
  isRepeatable,
  type QuestionName,
} from './group-questions.ts';
import type { QueueGroup } from './queue-group.ts';
import { catchUp, unavailable } from './service-calls.ts';

/** The pause before the hosts are asked again doubles from the first to the last value. */
const PAUSE_MS = { first: 2, last: 100 } as const;
/** How often this member considers a change to the host that leads. */
const LEADER_REVIEW_MS = 1_000;

export interface GroupAskOptions {
  /** The copy first catches up with all that its group has committed. */
  readonly isCurrent?: boolean;
  readonly client?: WaitingClient;
  /** How long to wait for a host that serves the group. */
  readonly patienceMs?: number;
}

export interface GroupQuestion {
  readonly group: number;
  readonly name: QuestionName;
  /** Only the id and the version of `queue` travel. The host has the definition in its own directory. */
  readonly input: { readonly queue?: QueueVersion };
  readonly isCurrent: boolean | undefined;
}

export class GroupRouter {
  private readonly broker: QueueBroker;
  private readonly streams: QuestionStreams;
  private readonly toGroupZero: QuestionStreams;
  /** By group: the host to ask first. */
  private readonly chosen = new Map<number, { readonly host: MemberId; readonly sinceMs: number }>();
  private isStopping = false;

  constructor(broker: QueueBroker, streams: HostStreams) {
    this.broker = broker;
    this.streams = new QuestionStreams(streams, QUESTION_STREAM);
    this.toGroupZero = new QuestionStreams(streams, GROUP_ZERO_STREAM);
  }

  /** Rejects with SqsError. */
  ask<Name extends QuestionName>(
    group: number,
    name: Name,
    input: GroupQuestionInput<Name>,
    options: GroupAskOptions = {},
  ): Promise<AnswerTo<Name>> {
    const question: GroupQuestion = { group, name, input: input as object, isCurrent: options.isCurrent };
    return this.route(question, options) as Promise<AnswerTo<Name>>;
  }

  /** The answer shows all that the group had committed at the call. */
  read<Name extends QuestionName>(
    group: number,
    name: Name,
    input: GroupQuestionInput<Name>,
  ): Promise<AnswerTo<Name>> {
    return this.ask(group, name, input, { isCurrent: true });
  }

  /** For a caller that can do without the group. The answer may be old. Undefined: no host gives one at once. */
  glance<Name extends QuestionName>(
    group: number,
    name: Name,
    input: GroupQuestionInput<Name>,
  ): Promise<AnswerTo<Name> | undefined> {
    return this.ask(group, name, input, { patienceMs: 0 }).catch((error: unknown) => {
      if (error instanceof SqsError) return undefined;
      throw error;
    });
  }

  /** Answers another member, which has checked the rights of its client. */
  async reply(question: GroupQuestion, client: WaitingClient): Promise<HostReply> {
    const { broker } = this;
    const asked = question.input.queue;
    const queue = asked && (await broker.atLeast(asked));
    const copy = broker.groups.served.get(question.group);
    if (copy === undefined || this.isStopping) return NOT_BEGUN;
    if (asked !== undefined && queue === undefined) throw noSuchQueue();
    const input = queue === undefined ? question.input : { ...question.input, queue };
    const output = await this.answer(copy, { ...question, input }, client);
    return { kind: 'answered', output, leader: copy.leader };
  }

  /** Sends other members to another host, and waits for no group any more. */
  stop(): void {
    this.isStopping = true;
  }

  private async route(question: GroupQuestion, options: GroupAskOptions): Promise<unknown> {
    const { clock, groups } = this.broker;
    const { client, patienceMs = UNAVAILABLE_AFTER_MS } = options;
    const endMs = clock.nowMs() + patienceMs;
    for (let failures = 1; ; failures++) {
      const copy = groups.served.get(question.group);
      if (copy !== undefined) return await this.answer(copy, question, client ?? new WaitingClient());
      groups.keep(question.group);
      const reply = await this.askHosts(question, client);
      if (reply !== undefined) return reply.output;
      const fault = groups.faultOf(question.group);
      const isHopeless = fault !== undefined && !groups.hasPlacement(question.group);
      if (isHopeless || clock.nowMs() >= endMs) throw this.notServed(question.group, fault);
      if (this.isStopping) throw unavailable('stopped');
      await clock.pause(Backoff.pauseMs(PAUSE_MS.first, PAUSE_MS.last, failures));
    }
  }

  /** @returns undefined if no host has answered, and the question may be asked again */
  private async askHosts(question: GroupQuestion, client: WaitingClient | undefined) {
    const { group, name, input } = question;
    const queue = input.queue && { id: input.queue.id, version: input.queue.version };
    const travelling = queue === undefined ? question : { ...question, input: { ...input, queue } };
    for (const host of this.hostsOf(group)) {
      const reply = await (group === 0 ? this.toGroupZero : this.streams).ask(host, travelling, client);
      if (reply.kind === 'failed') throw new SqsError(reply.name, reply.message);
      if (reply.kind === 'answered') {
        this.choose(group, host, reply.leader);
        return reply;
      }
      this.chosen.delete(group);
      if (reply.kind === 'lost' && !isRepeatable(name))
        throw new SqsError(
          'ServiceUnavailable',
          `The connection to a host of the group queues-${group} broke, so the request may have taken effect, or may do so later. Try again.`,
        );
    }
    return undefined;
  }

  /** The whole list is made only if the chosen host fails. */
  private *hostsOf(group: number): Generator<MemberId> {
    const chosen = this.chosen.get(group)?.host;
    if (chosen !== undefined && this.broker.reaches(chosen)) yield chosen;
    yield* this.broker.groups.routeTo(group).filter((host) => host !== chosen);
  }

  /** At the leader a command needs no further hop, and those of all members share entries. */
  private choose(group: number, answering: MemberId, leader: string | undefined): void {
    const known = this.chosen.get(group);
    const sinceMs = this.broker.clock.nowMs();
    if (known?.host === answering && (leader === answering || sinceMs < known.sinceMs + LEADER_REVIEW_MS))
      return;
    const host = this.broker.groups.routeTo(group).find((id) => id === leader) ?? answering;
    this.chosen.set(group, { host, sinceMs });
  }

  private async answer(group: QueueGroup, { name, input, isCurrent }: GroupQuestion, client: WaitingClient) {
    const answer = GROUP_QUESTIONS[name] as (copy: AskedCopy, input: object) => unknown;
    group.users++;
    try {
      if (isCurrent) await catchUp(group.service);
      return await answer({ broker: this.broker, group, client }, input);
    } finally {
      group.users--;
    }
  }

  private notServed(group: number, fault: string | undefined): SqsError {
    return new SqsError(
      'ServiceUnavailable',
      fault === undefined
        ? `No member that this one reaches serves the group queues-${group} now. Try again, and see \`synod health\`.`
        : `The group queues-${group} is down at this member. Use another member, and see \`synod health\`. The cause: ${fault}`,
    );
  }
}
