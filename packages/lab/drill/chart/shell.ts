/** `--shell`: the way into the control plane's namespaces from another terminal. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoted } from './container.ts';
import { CHART, clientVariables, NAMESPACE } from './control-plane.ts';

/** Writes the program `enter`. `processId` is that of `unshare`, as seen from outside. */
export function writeEntrance(directory: string, processId: number): void {
  const enter = [
    'nsenter',
    `--target=${processId}`,
    '--net',
    '--mount',
    `--pid=/proc/${processId}/ns/pid_for_children`,
  ];
  const variables = Object.entries(clientVariables(directory)).map((pair) => pair.join('='));
  const script = `#!/bin/sh\nexec ${quoted(enter)} env --chdir="$PWD" ${quoted(variables)} "$@"\n`;
  writeFileSync(join(directory, 'enter'), script, { mode: 0o700 });
}

export function usage(directory: string): string {
  return `Kubernetes runs until Ctrl-C. In another terminal:
  ${directory}/enter bash    # or any other command
  helm install synod ${CHART}
  kubectl get pods
  ~/pods/${NAMESPACE}/synod-0.exec synod version    # in place of kubectl exec
  tail ~/pods/${NAMESPACE}/synod-0.log    # in place of kubectl logs`;
}
