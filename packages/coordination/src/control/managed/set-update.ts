/**
 * Kubernetes updates a StatefulSet from its last pod down, and waits until each is ready. So an update never reaches a broken pod that
 * the next one in line cannot do without. The members then delete that pod, and Kubernetes creates it from the new template (MS6).
 */

export interface PodFacts {
  readonly number: number;
  /** It has the newest template, or the operator holds it back from the update. */
  readonly isUpdated: boolean;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
}

/** A pod that is unready for less time may only be starting again. It should not get a template that nobody has tried. */
export const BROKEN_AFTER_MS = 15_000;

export class SetUpdate {
  private readonly self: number;
  /** By number: when an outdated pod was first seen unready. */
  private unreadySinceMs = new Map<number, number>();

  /** @param self the number of the pod that looks */
  constructor(self: number) {
    this.self = self;
  }

  /** Returns the numbers of the pods to delete. Call it often, with no pods while there is no update. */
  look(pods: readonly PodFacts[], size: number, nowMs: number): number[] {
    const unready = pods.filter((pod) => !pod.isUpdated && !pod.isReady && !pod.isTerminating);
    this.unreadySinceMs = new Map(
      unready.map(({ number }) => [number, this.unreadySinceMs.get(number) ?? nowMs]),
    );
    const updated = pods.filter(({ isUpdated }) => isUpdated);
    // Without a majority no pod is ready. Then a pod that runs with the new template is the only evidence for that template.
    const isTrusted = pods.some(({ isReady }) => isReady)
      ? pods.length === size && updated.every(({ isReady }) => isReady)
      : updated.some(({ number }) => number === this.self);
    return [...this.unreadySinceMs].flatMap(([number, sinceMs]) =>
      isTrusted && nowMs - sinceMs >= BROKEN_AFTER_MS ? number : [],
    );
  }
}
