/** The call behind `synod upgrade finish`. */
import { ownService } from '@synod/client/own-calls.ts';
import { type ControlPorts, ControlRefusal } from '@synod/coordination/control/ports.ts';
import { question } from '@synod/coordination/control/questions.ts';
import type { Host } from '../../host/host.ts';

/** It only asks for the rise. The verdict of `synod health` shows the result. */
export const UPGRADE_CALLS = ownService<{ finish(input: object): object }>({
  name: 'upgrade',
  actions: { finish: { access: 'root', quorumRound: 'always', audit: [] } },
});

/** Only the leader hears of all observers' releases. */
const FINISH = question<object, object>('upgrade-finish', 3_000);

export function serveUpgrade({ calls }: Host, { cluster, members }: ControlPorts): void {
  members.serve(FINISH, () => {
    cluster.versionAgreement.finishTrial();
    return {};
  });
  calls.serve(UPGRADE_CALLS, () => ({
    finish: () =>
      members.ask(cluster.knownLeader ?? cluster.service.memberId, FINISH, {}).catch(({ message }: Error) => {
        throw new ControlRefusal(
          'unavailable',
          `the leader did not answer (${message}): see \`synod health\``,
        );
      }),
  }));
}
