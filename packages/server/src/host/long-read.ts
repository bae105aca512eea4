/** A read whose result is large, and is an object rather than bytes. A quorum round would wake all such reads at once. */
import type { AnswerSteps } from '../base/admission/long-answers.ts';
import type { Work } from '../base/admission/work.ts';

/**
 * Runs only a few of a client's reads at a time, and resolves in a turn. Rejects as `read`, or with a WorkRefusal.
 * @param bytesOf the memory that counts until the request's next long read, or its end
 */
export async function longRead<Result>(
  work: Work,
  read: () => Promise<Result>,
  bytesOf: (result: Result) => number = () => 0,
): Promise<Result> {
  function* kept(result: Result): AnswerSteps<Result> {
    yield bytesOf(result);
    return { head: result };
  }
  return (await work.built({ begin: async () => kept(await read()) })).head;
}
