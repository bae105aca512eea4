/** The parts of a `Host` that register at the member what a worker's capabilities serve, and pass on what they ask. */

import type { MemberQuestions, Question } from '@synod/coordination/control/questions.ts';
import type { CallChannel } from '../../../engine/threads/call-channel.ts';
import { HttpRoutes, type TextAnswer, type TextRoute } from '../../../host/http/http-routes.ts';
import { type OwnCall, OwnCalls, WaitingClient } from '../../../host/own-calls.ts';
import type { ParentCalls } from '../worker-calls.ts';

type Parent = CallChannel<ParentCalls>;

export class WorkerQuestions implements MemberQuestions {
  private readonly parent: Parent;
  private readonly answers = new Map<string, (input: never) => unknown>();

  constructor(parent: Parent) {
    this.parent = parent;
  }

  serve<Input, Output>({ name }: Question<Input, Output>, answer: (input: Input) => unknown): void {
    this.answers.set(name, answer);
    this.parent.tell.serveQuestion(name);
  }

  async ask<Input, Output>(
    member: string,
    { name, timeoutMs }: Question<Input, Output>,
    input: Input,
  ): Promise<Output> {
    return (await this.parent.remote.ask(member, name, input, timeoutMs)) as Output;
  }

  answer(name: string, input: unknown): unknown {
    const answer = this.answers.get(name);
    if (answer === undefined) throw new Error('its worker is starting');
    return answer(input as never);
  }
}

export class WorkerOwnCalls extends OwnCalls {
  private readonly parent: Parent;
  private readonly clients = new Map<number, WaitingClient>();

  constructor(parent: Parent, rights: ConstructorParameters<typeof OwnCalls>[0]) {
    super(rights);
    this.parent = parent;
  }

  override forward(service: string, answer: (call: OwnCall) => Promise<object>): void {
    super.forward(service, answer);
    this.parent.tell.serveCalls(service);
  }

  /** The member knows which process serves what. */
  override call({ client: _, ...call }: OwnCall): Promise<object> {
    return this.parent.remote.ownCall(call);
  }

  answer(id: number, call: OwnCall): Promise<object> {
    const client = new WaitingClient();
    this.clients.set(id, client);
    return super.call({ ...call, client }).finally(() => this.clients.delete(id));
  }

  hangUp(id: number): void {
    this.clients.get(id)?.hangUp();
  }
}

export class WorkerRoutes extends HttpRoutes {
  private readonly parent: Parent;
  private readonly answers = new Map<string, TextRoute['answer']>();

  constructor(parent: Parent) {
    super();
    this.parent = parent;
  }

  override addText({ answer, ...route }: TextRoute): void {
    this.answers.set(route.path, answer);
    this.parent.tell.serveRoute(route);
  }

  async answer(path: string): Promise<TextAnswer> {
    return (await this.answers.get(path)?.()) ?? [503, 'its worker is starting'];
  }
}
