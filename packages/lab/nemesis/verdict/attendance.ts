/** Counts successful operations. A cluster that answers nothing breaks no rule, so a run counts only with enough of them. */

export const PHASES = ['before', 'during', 'after'] as const;
/** Before the first fault, during the faults, and after everything has healed. */
export type Phase = (typeof PHASES)[number];
export type Library = 'sdk' | 'etcd3' | 'consul' | 'zookeeper' | 'sqs' | 's3' | 'postgres';

/** For each library, in each phase. */
export const SUCCESSES_MIN = 50;

const none = (): Record<Phase, number> => ({ before: 0, during: 0, after: 0 });

export class Attendance {
  phase: Phase = 'before';
  readonly succeeded: Record<string, Record<Phase, number>> = {};
  private readonly rounds = new Map<string, Record<Phase, number>>();

  /** From now on the library must succeed in every phase. Returns its counts. */
  enrol(library: Library): Record<Phase, number> {
    this.succeeded[library] ??= none();
    return this.succeeded[library];
  }

  /** Registers an activity, which must work before and after the faults. Returns a function to call whenever it has worked. */
  expect(activity: string): () => void {
    const counts = this.rounds.get(activity) ?? none();
    // One that begins after an upgrade cannot have worked before the faults.
    if (this.phase !== 'before') counts.before = Number.POSITIVE_INFINITY;
    this.rounds.set(activity, counts);
    return () => void counts[this.phase]++;
  }

  shortfalls(phase: Phase): string[] {
    const few = Object.entries(this.succeeded)
      .filter(([, counts]) => counts[phase] < SUCCESSES_MIN)
      .map(
        ([library, counts]) =>
          `Only ${counts[phase]} of the required ${SUCCESSES_MIN} operations of ${library} succeeded ${phase} the faults`,
      );
    const idle = [...this.rounds]
      .filter(([, counts]) => phase !== 'during' && counts[phase] === 0)
      .map(([activity]) => `The activity ${activity} never worked ${phase} the faults`);
    return [...few, ...idle];
  }
}
