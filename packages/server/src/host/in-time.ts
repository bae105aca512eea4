/** Waits for a thread, a process or a member that may be down. */

/** Undefined: the answer has rejected, or is late. */
export function inTime<Output>(answer: Promise<Output>, timeoutMs = 1_000): Promise<Output | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(undefined), timeoutMs);
    void answer.then(resolve, () => resolve(undefined)).finally(() => clearTimeout(timer));
  });
}
