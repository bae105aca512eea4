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

export interface SetPods {
  readonly size: number;
  readonly pods: readonly PodFacts[];
  /** The number of the pod that looks. */
  readonly self: number;
  /** This pod was not ready at its last look either. */
  readonly isStuck: boolean;
}

export function podsToReplace({ size, pods, self, isStuck }: SetPods): number[] {
  const outdated = pods.filter(({ isUpdated, isTerminating }) => !isUpdated && !isTerminating);
  const updated = pods.filter(({ isUpdated }) => isUpdated);
  // No pod gets ready without the others. A pod that runs the new template is the only evidence for that template.
  const isAllowed = pods.some(({ isReady }) => isReady)
    ? pods.length === size && updated.every(({ isReady }) => isReady)
    : isStuck && updated.some(({ number }) => number === self);
  return isAllowed ? outdated.flatMap(({ number, isReady }) => (isReady ? [] : number)) : [];
}
