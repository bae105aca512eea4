/** Questions from one member to another. They travel outside every log, so they need no leader. Inputs and outputs are JSON. */

/** Its name is part of the peer protocol. Fields may be added to its input and output, but none may change its meaning. */
export interface Question<Input, Output> {
  readonly name: string;
  readonly timeoutMs: number;
  /** Never set. It only carries the types. */
  readonly signature?: (input: Input) => Output;
}

export function question<Input, Output>(name: string, timeoutMs: number): Question<Input, Output> {
  return { name, timeoutMs };
}

export interface MemberQuestions {
  /** Members trust each other. The member that asks has checked its client's rights. */
  serve<Input, Output>(
    question: Question<Input, Output>,
    answer: (input: Input) => NoInfer<Output> | Promise<NoInfer<Output>>,
  ): void;
  /** Also for this member itself. Rejects if the member is down or late, runs an older release, or fails to answer. */
  ask<Input, Output>(
    member: string,
    question: Question<Input, Output>,
    input: NoInfer<Input>,
  ): Promise<Output>;
}

/** The member took the connection, and does not know the stream's name. It runs an earlier release. */
export class StreamNotServed extends Error {}

/** Asks these members at once. Resolves to the answers by id, without the members that are not reached or do not answer. */
export async function askAll<Input, Output>(
  { members, reaches }: { readonly members: MemberQuestions; reaches(member: string): boolean },
  asked: readonly { readonly id: string }[],
  question: Question<Input, Output>,
  input: NoInfer<Input>,
): Promise<Map<string, Output>> {
  const answers = asked
    .filter(({ id }) => reaches(id))
    .map(({ id }) =>
      members.ask(id, question, input).then(
        (output) => [[id, output] as const],
        () => [],
      ),
    );
  return new Map((await Promise.all(answers)).flat());
}
