/** The questions between members in one life, over the simulated network. They pass as JSON, as in the server. */
import { assert } from '@synod/consensus';
import type { MemberQuestions, Question } from '@synod/coordination/control/questions.ts';
import { isWorldFailure } from '../model/rule-broken.ts';
import { GROUP_ZERO_NAME } from '../world/trace.ts';
import type { SimulatedMember } from './simulated-member.ts';

/** A trace shows so much of a question or an answer. */
const SHOWN_LENGTH_MAX = 300;

export interface QuestionParts {
  readonly member: SimulatedMember;
  /** Those of the running life of a member. Undefined: no connection to it can be made now. */
  readonly questionsAt: (id: string) => SimulatedQuestions | undefined;
  /** Ends the world if the work rejects. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class SimulatedQuestions implements MemberQuestions {
  private readonly parts: QuestionParts;
  private readonly answers = new Map<string, (input: never) => unknown>();
  /** Each fails a question that this member has not answered yet. */
  private readonly open = new Set<() => void>();
  private isEnded = false;

  constructor(parts: QuestionParts) {
    this.parts = parts;
  }

  serve<Input, Output>({ name }: Question<Input, Output>, answer: (input: Input) => unknown): void {
    assert(!this.answers.has(name), `the question ${name} has one answer`);
    this.answers.set(name, answer);
  }

  async ask<Input, Output>(
    id: string,
    { name, timeoutMs }: Question<Input, Output>,
    input: Input,
  ): Promise<Output> {
    const other = this.parts.questionsAt(id);
    if (other === undefined) throw new Error('the member cannot be reached');
    const text = await new Promise<string>((resolve) => {
      const question = JSON.stringify([input]);
      const reply = (fields: object): void => {
        const answer = JSON.stringify(fields);
        other.open.delete(hangUp);
        other.send(this, `answers ${name}`, answer, () => resolve(answer));
      };
      const hangUp = (): void => reply({ error: 'the member hung up' });
      other.open.add(hangUp);
      this.parts.member.later(timeoutMs, () => resolve(JSON.stringify({ error: 'no answer in time' })));
      this.send(other, `asks ${name}`, question, () =>
        other.parts.watch(other.answer(name, JSON.parse(question)[0]).then(reply)),
      );
    });
    const { output, error } = JSON.parse(text);
    if (error !== undefined) throw new Error(error);
    return output;
  }

  /** The life has ended. */
  end(): void {
    this.isEnded = true;
    for (const hangUp of this.open) hangUp();
  }

  private send(to: SimulatedQuestions, title: string, text: string, arrive: () => void): void {
    const [{ member }, { member: receiver }] = [this.parts, to.parts];
    const { trace } = member.around;
    if (trace.hasListener) {
      const shown = text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
      const members = [member.place, receiver.place];
      trace.say(`m${member.place} → m${receiver.place} ${title}: ${shown}`, {
        members,
        group: GROUP_ZERO_NAME,
      });
    }
    const deliver = (): void => receiver.run(() => to.isEnded || arrive());
    if (to === this) member.around.queue.after(0, deliver);
    else member.around.network.carryStream(member.place, receiver.place, text.length, deliver);
  }

  private async answer(name: string, input: unknown): Promise<object> {
    const answer = this.answers.get(name);
    if (answer === undefined) return { error: `the member does not answer ${name}` };
    try {
      return { output: await answer(input as never) };
    } catch (error) {
      if (isWorldFailure(error)) throw error;
      return { error: (error as Error).message };
    }
  }
}
